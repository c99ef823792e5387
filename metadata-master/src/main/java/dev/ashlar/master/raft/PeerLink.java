package dev.ashlar.master.raft;

import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.HandshakeLimit;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.Deque;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks one other master. The calling thread writes, waits and reads by itself, on a connection that
 * nobody else uses meanwhile, so that an entry of the log wakes as few threads as can be.
 * Thread-safe.
 */
final class PeerLink implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(PeerLink.class);
  private static final int CONNECT_MS = 1000;

  private final String peer;
  private final String address;
  private final String host;
  private final int port;
  private final @Nullable Credentials credentials;
  private final HandshakeLimit handshakes = PeerServer.newHandshakeLimit();
  private final Deque<Connection> idle = new ConcurrentLinkedDeque<>();
  private final Set<Connection> busy = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean silent = new AtomicBoolean();
  private volatile boolean closed;

  /** Used by one thread at a time; any may close it, which ends what that thread waits for. */
  private final class Connection {
    private final Socket socket = new Socket();
    private final PeerSocket secured = new PeerSocket(socket, credentials);
    private final InputStream in;
    private final OutputStream out;
    private volatile long deadlineNs;
    private volatile boolean ended;

    Connection() throws IOException {
      try {
        socket.setTcpNoDelay(true);
        socket.setKeepAlive(true);
        // By name each time: a master that moved is found again.
        socket.connect(new InetSocketAddress(host, port), CONNECT_MS);
        Socket stream = secured.authenticate(true, handshakes);
        socket.setSoTimeout(CONNECT_MS);
        out = stream.getOutputStream();
        PeerMessage.greet(out);
        in = new BufferedInputStream(stream.getInputStream());
        PeerMessage.expectGreeting(in);
        socket.setSoTimeout(0);
      } catch (IOException e) {
        close();
        throw e;
      }
    }

    PeerMessage ask(byte kind, MessageLite question) throws IOException {
      PeerMessage.write(out, kind, question);
      return PeerMessage.read(in);
    }

    /** Its question is not to be asked again. */
    void end() {
      ended = true;
      close();
    }

    void close() {
      secured.close();
    }
  }

  /**
   * @param peer its name, for errors
   * @param address host:port
   */
  PeerLink(String peer, String address) {
    this(peer, address, null);
  }

  PeerLink(String peer, String address, @Nullable Credentials credentials) {
    this.credentials = credentials;
    this.peer = peer;
    this.address = address;
    int colon = address.lastIndexOf(':');
    host = address.substring(0, colon);
    port = Integer.parseInt(address.substring(colon + 1));
  }

  /** host:port, as it was given. */
  String address() {
    return address;
  }

  /** Connects, if there is a master's Raft port. */
  void greet() throws IOException {
    idle.push(new Connection());
  }

  /**
   * Asks and waits for the answer. A connection that has ended since it was used last is replaced
   * by a new one: what Raft asks may be asked twice.
   *
   * @param timeout kept by {@link #giveUp}
   * @throws IOException if there is no answer in time, or a refusal
   */
  byte[] ask(byte kind, MessageLite question, Duration timeout) throws IOException {
    PeerMessage answer;
    try {
      answer = answer(kind, question, System.nanoTime() + timeout.toNanos());
    } catch (IOException e) {
      if (!closed && silent.compareAndSet(false, true)) {
        LOG.info("Master {} is unreachable: {}", peer, e.toString());
      }
      // A timeout is one of these too, which the library takes for the end of its own thread.
      throw e instanceof InterruptedIOException
          ? new IOException("Master " + peer + " does not answer: " + e.getMessage(), e)
          : e;
    }
    if (silent.compareAndSet(true, false)) {
      LOG.info("Master {} is reachable again", peer);
    }
    if (answer.kind() != kind) {
      throw new IOException("Master " + peer + " refuses: " + answer.text());
    }
    return answer.body();
  }

  private PeerMessage answer(byte kind, MessageLite question, long deadlineNs) throws IOException {
    Connection c;
    while ((c = idle.poll()) != null) {
      if (c.secured.isOutdated()) {
        c.close();
        continue;
      }
      try {
        return ask(c, kind, question, deadlineNs);
      } catch (IOException e) {
        if (c.ended) {
          throw e;
        }
      }
    }
    return ask(new Connection(), kind, question, deadlineNs);
  }

  private PeerMessage ask(Connection c, byte kind, MessageLite question, long deadlineNs)
      throws IOException {
    PeerMessage answer;
    c.deadlineNs = deadlineNs;
    busy.add(c);
    try {
      if (closed) {
        throw new IOException("Master " + peer + " is no longer at " + address);
      }
      answer = c.ask(kind, question);
    } catch (IOException e) {
      c.close();
      throw e;
    } finally {
      busy.remove(c); // before another thread may have it
    }
    if (!c.ended) {
      idle.push(c);
    }
    if (closed) {
      c.close(); // close may have looked before
    }
    return answer;
  }

  /** Ends what waits for longer than it may; to be called again and again. */
  void giveUp() {
    long now = System.nanoTime();
    for (Connection c : busy) {
      if (now - c.deadlineNs >= 0) {
        c.end();
      }
    }
  }

  /** Ends what waits for an answer. */
  void abandon() {
    busy.forEach(Connection::end);
  }

  @Override
  public void close() {
    closed = true;
    abandon();
    idle.forEach(Connection::close);
  }
}
