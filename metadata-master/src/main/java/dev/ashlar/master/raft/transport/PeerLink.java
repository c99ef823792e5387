package dev.ashlar.master.raft.transport;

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
 * Blocking RPC client for the Raft port of one other master. The calling thread writes the request
 * and reads the reply on a connection that it uses exclusively, so that replicating an entry wakes
 * as few threads as possible. Thread-safe.
 */
public final class PeerLink implements Closeable {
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
  private final AtomicBoolean unreachable = new AtomicBoolean();
  private volatile boolean closed;

  /** Used by one thread at a time. Any thread may close it, which aborts the pending call. */
  private final class Connection {
    private final Socket socket = new Socket();
    private final PeerSocket peerSocket = new PeerSocket(socket, credentials);
    private final InputStream in;
    private final OutputStream out;
    private volatile long deadlineNs;
    private volatile boolean aborted;

    Connection() throws IOException {
      try {
        socket.setTcpNoDelay(true);
        socket.setKeepAlive(true);
        // Resolve the name on each connect, in case the master has moved.
        socket.connect(new InetSocketAddress(host, port), CONNECT_MS);
        Socket stream = peerSocket.authenticate(true, handshakes);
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

    PeerMessage ask(byte kind, MessageLite message) throws IOException {
      PeerMessage.write(out, kind, message);
      return PeerMessage.read(in);
    }

    /** Aborts the pending request, which is then not retried. */
    void end() {
      aborted = true;
      close();
    }

    void close() {
      peerSocket.close();
    }
  }

  /**
   * @param peer the master's name, for error messages
   * @param address host:port
   */
  public PeerLink(String peer, String address, @Nullable Credentials credentials) {
    this.credentials = credentials;
    this.peer = peer;
    this.address = address;
    int colon = address.lastIndexOf(':');
    host = address.substring(0, colon);
    port = Integer.parseInt(address.substring(colon + 1));
  }

  String address() {
    return address;
  }

  /** Opens a connection, and fails unless the address is the Raft port of a master. */
  public void greet() throws IOException {
    idle.push(new Connection());
  }

  /**
   * Sends a request and waits for the reply. If a pooled connection turns out to be closed, the
   * request is resent on another; Raft requests are idempotent.
   *
   * @param timeout enforced by {@link #abortExpired}
   * @throws IOException if the request times out or is rejected
   */
  public byte[] call(byte kind, MessageLite message, Duration timeout) throws IOException {
    PeerMessage answer;
    try {
      answer = callWithRetry(kind, message, System.nanoTime() + timeout.toNanos());
    } catch (IOException e) {
      if (!closed && unreachable.compareAndSet(false, true)) {
        LOG.info("Master {} is unreachable: {}", peer, e.toString());
      }
      // A socket timeout is an InterruptedIOException, on which Ratis would stop the calling
      // thread.
      throw e instanceof InterruptedIOException
          ? new IOException("Master " + peer + " does not answer: " + e.getMessage(), e)
          : e;
    }
    if (unreachable.compareAndSet(true, false)) {
      LOG.info("Master {} is reachable again", peer);
    }
    if (answer.kind() != kind) {
      throw new IOException("Master " + peer + " refuses: " + answer.text());
    }
    return answer.body();
  }

  private PeerMessage callWithRetry(byte kind, MessageLite message, long deadlineNs)
      throws IOException {
    Connection c;
    while ((c = idle.poll()) != null) {
      if (c.peerSocket.isOutdated()) {
        c.close();
        continue;
      }
      try {
        return call(c, kind, message, deadlineNs);
      } catch (IOException e) {
        if (c.aborted) {
          throw e;
        }
      }
    }
    return call(new Connection(), kind, message, deadlineNs);
  }

  private PeerMessage call(Connection c, byte kind, MessageLite message, long deadlineNs)
      throws IOException {
    PeerMessage answer;
    c.deadlineNs = deadlineNs;
    busy.add(c);
    try {
      if (closed) {
        throw new IOException("Master " + peer + " is no longer at " + address);
      }
      answer = c.ask(kind, message);
    } catch (IOException e) {
      c.close();
      throw e;
    } finally {
      busy.remove(c); // before another thread can take it from the pool
    }
    if (!c.aborted) {
      idle.push(c);
    }
    if (closed) {
      c.close(); // a concurrent close() may have missed it
    }
    return answer;
  }

  /** Aborts the requests whose deadline has passed. Must be called periodically. */
  void abortExpired() {
    long now = System.nanoTime();
    for (Connection c : busy) {
      if (now - c.deadlineNs >= 0) {
        c.end();
      }
    }
  }

  /** Aborts all pending requests. */
  void abortAll() {
    busy.forEach(Connection::end);
  }

  @Override
  public void close() {
    closed = true;
    abortAll();
    idle.forEach(Connection::close);
  }
}
