package dev.ashlar.block.nbd;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The socket of one client. One thread receives and any thread may send. */
final class Wire implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Wire.class);
  private static final int INPUT_BYTES = 32 << 10;
  private static final long NOT_WAITING = Long.MIN_VALUE;

  private static final Pattern RESET = Pattern.compile("Connection reset|Broken pipe");

  private final SocketChannel channel;
  private final ByteBuffer input = ByteBuffer.allocate(INPUT_BYTES).flip();
  private final ReentrantLock sendLock = new ReentrantLock();
  private @Nullable TlsChannel tls;
  private volatile long receivingSinceNs = NOT_WAITING;
  private volatile long sendingSinceNs = NOT_WAITING;
  private volatile boolean negotiated;
  private volatile boolean idle;
  private volatile boolean draining;
  private volatile boolean closedByClient;

  /** Keeps other threads from sending until it is closed. */
  interface Message extends AutoCloseable {
    @Override
    void close();
  }

  Wire(SocketChannel channel) {
    this.channel = channel;
  }

  /** Encrypts all further traffic. Call before {@link #awaitInput}, which reads ahead. */
  void startTls(SSLEngine engine) throws IOException {
    TlsChannel secured = new TlsChannel(channel, engine);
    secured.handshake();
    tls = secured;
  }

  /** Announces the end of the connection after the last reply. */
  void endTls() {
    if (tls == null) {
      return;
    }
    sendingSinceNs = System.nanoTime();
    try {
      tls.shutdownOutput();
    } catch (IOException e) {
      LOG.debug("The client left before the TLS shutdown", e);
    }
  }

  private int read(ByteBuffer target) throws IOException {
    try {
      int count = tls == null ? channel.read(target) : tls.read(target);
      if (count < 0 && !draining) {
        noteClosedByClient();
      }
      return count;
    } catch (IOException e) {
      throw noteFailure(e);
    }
  }

  /** A reset comes from the client's host, unlike a timeout. Java has no type for either. */
  private IOException noteFailure(IOException failure) {
    if (RESET.matcher(String.valueOf(failure.getMessage())).lookingAt()) {
      noteClosedByClient();
    }
    return failure;
  }

  void noteClosedByClient() {
    closedByClient = true;
  }

  /**
   * Whether the client has ended the connection. Otherwise it may be cut off, and still running.
   */
  boolean wasClosedByClient() {
    return closedByClient;
  }

  /** Waits, without a timeout, for the next request. Returns false at the end of the stream. */
  boolean awaitInput() throws IOException {
    negotiated = true;
    if (!input.hasRemaining()) {
      idle = true;
      if (draining) {
        return false;
      }
      read(input.clear());
      idle = false;
      input.flip();
    }
    return input.hasRemaining();
  }

  /** Ends the input after the requests that have begun to arrive. Replies can still be sent. */
  void drain() {
    draining = true;
    try {
      if (idle || !negotiated) {
        channel.shutdownInput();
      }
    } catch (IOException e) {
      close();
    }
  }

  boolean isDraining() {
    return draining;
  }

  ByteBuffer receive(int bytes) throws IOException {
    ByteBuffer target = ByteBuffer.allocate(bytes);
    receive(target);
    return target.flip();
  }

  void receive(ByteBuffer target) throws IOException {
    int buffered = Math.min(input.remaining(), target.remaining());
    target.put(input.slice(input.position(), buffered));
    input.position(input.position() + buffered);
    while (target.hasRemaining()) {
      receivingSinceNs = System.nanoTime();
      if (read(target) < 0) {
        throw new EOFException("The client disconnected");
      }
    }
    receivingSinceNs = NOT_WAITING;
  }

  void skip(long bytes) throws IOException {
    for (long left = bytes; left > 0; left -= INPUT_BYTES) {
      var _ = receive((int) Math.min(left, INPUT_BYTES));
    }
  }

  /** Starts a message that takes several calls of {@link #send}. */
  Message beginMessage() {
    sendLock.lock();
    return sendLock::unlock;
  }

  /** Sends the parts of one message. */
  void send(ByteBuffer... parts) throws IOException {
    sendLock.lock();
    try {
      for (ByteBuffer part : parts) {
        while (part.hasRemaining()) {
          sendingSinceNs = System.nanoTime();
          if (tls == null) {
            channel.write(parts);
          } else {
            tls.write(parts);
          }
        }
      }
    } catch (IOException e) {
      throw noteFailure(e);
    } finally {
      sendingSinceNs = NOT_WAITING;
      sendLock.unlock();
    }
  }

  /** Whether the client has been stuck in the handshake or within a message for this long. */
  boolean isStalled(Duration timeout) {
    return LongStream.of(receivingSinceNs, sendingSinceNs)
        .anyMatch(since -> since != NOT_WAITING && System.nanoTime() - since > timeout.toNanos());
  }

  @Override
  public void close() {
    try {
      channel.close();
    } catch (IOException e) {
      LOG.debug("Closing a connection failed", e);
    }
  }
}
