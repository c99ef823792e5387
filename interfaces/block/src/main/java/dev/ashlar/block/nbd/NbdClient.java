package dev.ashlar.block.nbd;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends concurrent requests over a series of connections to one export. A request that was not
 * answered is sent again on the next connection, which is safe only if the server's answers are
 * durable. Thread-safe; the callers bound the number of requests.
 */
public final class NbdClient {
  private static final int REQUEST_BYTES = 28;
  private static final int REPLY_BYTES = 16;

  /** One discard of mkfs.xfs. The length of a request is unsigned. */
  private static final long MAX_TRIM_BYTES = 2L << 30;

  /** Lets the server report its own timeout first. */
  private static final Duration SERVER_GRACE = Duration.ofSeconds(30);

  /** The result of a request whose connection ended. */
  private static final int UNANSWERED = -1;

  private record Pending(ByteBuffer target, CompletableFuture<Integer> error) {}

  private final Duration connectionTimeout;
  private final Map<Long, Pending> pending = new HashMap<>();
  private @Nullable SocketChannel connection;
  private long lastCookie;
  private boolean abandoned;

  /**
   * @param connectionTimeout how long a request waits for a connection
   */
  public NbdClient(Duration connectionTimeout) {
    this.connectionTimeout = connectionTimeout;
  }

  /** Uses a connection until it ends, which is reported as an exception. One call at a time. */
  public void serve(OpenExport export) throws IOException {
    SocketChannel socket = export.socket();
    synchronized (this) {
      connection = socket;
      notifyAll();
    }
    try (socket) {
      while (true) {
        receiveReply(socket);
      }
    } finally {
      synchronized (this) {
        connection = null;
        pending.values().forEach(request -> request.error.complete(UNANSWERED));
        pending.clear();
      }
    }
  }

  /** No connection will follow, so requests fail instead of waiting for one. */
  public synchronized void giveUp() {
    abandoned = true;
    notifyAll();
  }

  private void receiveReply(SocketChannel socket) throws IOException {
    ByteBuffer reply = OpenExport.receive(socket, REPLY_BYTES);
    int error = reply.getInt(4);
    long cookie = reply.getLong(8);
    Pending request;
    synchronized (this) {
      request = pending.get(cookie);
    }
    if (request == null || reply.getInt(0) != Nbd.SIMPLE_REPLY_MAGIC) {
      throw new ProtocolException("The gateway sent an unexpected reply");
    }
    if (error == 0) {
      OpenExport.receive(socket, request.target);
    }
    synchronized (this) {
      pending.remove(cookie);
    }
    request.error.complete(error);
  }

  public void read(long offset, ByteBuffer target) throws IOException {
    call(Nbd.CMD_READ, offset, target.remaining(), ByteBuffer.allocate(0), target);
  }

  public void write(long offset, ByteBuffer source) throws IOException {
    call(Nbd.CMD_WRITE, offset, source.remaining(), source, ByteBuffer.allocate(0));
  }

  /** Makes a range read as zeros and releases its space. */
  public void trim(long offset, long length) throws IOException {
    ByteBuffer empty = ByteBuffer.allocate(0);
    for (long done = 0; done < length; done += MAX_TRIM_BYTES) {
      call(
          Nbd.CMD_TRIM, offset + done, (int) Math.min(MAX_TRIM_BYTES, length - done), empty, empty);
    }
  }

  public void flush() throws IOException {
    ByteBuffer empty = ByteBuffer.allocate(0);
    call(Nbd.CMD_FLUSH, 0, 0, empty, empty);
  }

  private void call(int command, long offset, int length, ByteBuffer source, ByteBuffer target)
      throws IOException {
    long deadline = System.nanoTime() + connectionTimeout.toNanos();
    boolean mayWaitForSpace = command != Nbd.CMD_READ; // which has no timeout
    int error = UNANSWERED;
    while (error == UNANSWERED) {
      Pending request = new Pending(target.duplicate(), new CompletableFuture<>());
      ByteBuffer header =
          ByteBuffer.allocate(REQUEST_BYTES).putInt(Nbd.REQUEST_MAGIC).putInt(command);
      SocketChannel socket;
      synchronized (this) {
        socket = awaitConnection(deadline);
        pending.put(++lastCookie, request);
        header.putLong(lastCookie).putLong(offset).putInt(length).flip();
      }
      if (!mayWaitForSpace) {
        var _ =
            request
                .error
                .copy()
                .orTimeout(connectionTimeout.plus(SERVER_GRACE).toNanos(), TimeUnit.NANOSECONDS)
                .exceptionally(_ -> abandon(socket));
      }
      send(socket, header, source.duplicate());
      error = request.error.join();
      if (mayWaitForSpace) {
        deadline = System.nanoTime() + connectionTimeout.toNanos();
      }
    }
    if (error != 0) {
      throw new IOException("The gateway answered with error " + error + " at offset " + offset);
    }
  }

  private SocketChannel awaitConnection(long deadline) throws IOException {
    for (long left = deadline - System.nanoTime(); left > 0; left = deadline - System.nanoTime()) {
      if (connection != null) {
        return connection;
      }
      if (abandoned) {
        throw new IOException("The export is no longer served");
      }
      try {
        TimeUnit.NANOSECONDS.timedWait(this, left);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IOException("Interrupted while waiting for the gateway", e);
      }
    }
    throw new IOException("No gateway answered within " + connectionTimeout.toSeconds() + " s");
  }

  private static void send(SocketChannel socket, ByteBuffer header, ByteBuffer payload) {
    synchronized (socket) {
      try {
        OpenExport.send(socket, header, payload);
      } catch (IOException e) {
        var _ = abandon(socket);
      }
    }
  }

  /** Closing the socket makes {@link #serve} release its requests. */
  private static int abandon(SocketChannel socket) {
    try {
      socket.close();
      return UNANSWERED;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
