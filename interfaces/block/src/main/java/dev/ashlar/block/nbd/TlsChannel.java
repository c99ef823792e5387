package dev.ashlar.block.nbd;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SocketChannel;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLEngineResult.Status;
import javax.net.ssl.SSLException;

/**
 * TLS over a blocking channel, for one reader and one writer at a time. SSLSocket cannot be used:
 * it does not support Unix sockets, and closing it can block. Closing the channel ends all waits.
 */
final class TlsChannel {
  private static final int BUFFERED_RECORDS = 4;

  private final SocketChannel channel;
  private final SSLEngine engine;
  private final int recordBytes;
  private final ByteBuffer received;
  private final ByteBuffer decrypted;
  private final ByteBuffer encrypted;

  TlsChannel(SocketChannel channel, SSLEngine engine) {
    this.channel = channel;
    this.engine = engine;
    recordBytes = engine.getSession().getPacketBufferSize();
    received = ByteBuffer.allocate(BUFFERED_RECORDS * recordBytes).flip();
    decrypted = ByteBuffer.allocate(2 * recordBytes).flip();
    encrypted = ByteBuffer.allocate(BUFFERED_RECORDS * recordBytes);
  }

  void handshake() throws IOException {
    try {
      engine.beginHandshake();
      HandshakeStatus status;
      while ((status = engine.getHandshakeStatus()) != HandshakeStatus.NOT_HANDSHAKING) {
        if (status == HandshakeStatus.NEED_TASK) {
          runTasks();
        } else if (status == HandshakeStatus.NEED_WRAP) {
          write(ByteBuffer.allocate(0));
        } else if (!unwrap()) {
          throw new EOFException("The peer disconnected during the TLS handshake");
        }
      }
    } catch (SSLException e) {
      try {
        shutdownOutput(); // sends the alert that tells the peer the reason
      } catch (IOException second) {
        e.addSuppressed(second);
      }
      throw e;
    }
  }

  /** Reads at least one byte, or returns -1 at the end of the stream. */
  int read(ByteBuffer target) throws IOException {
    while (!decrypted.hasRemaining()) {
      if (!unwrap()) {
        return -1;
      }
    }
    int count = Math.min(decrypted.remaining(), target.remaining());
    target.put(decrypted.slice(decrypted.position(), count));
    decrypted.position(decrypted.position() + count);
    return count;
  }

  /** Decrypts a record or waits for more of it. Returns false at the end of the stream. */
  private boolean unwrap() throws IOException {
    SSLEngineResult result = engine.unwrap(received, decrypted.compact());
    decrypted.flip();
    runTasks();
    return switch (result.getStatus()) {
      case OK -> true;
      case CLOSED -> false;
      case BUFFER_OVERFLOW -> throw new SSLException("A TLS record is too large");
      case BUFFER_UNDERFLOW -> {
        int count = channel.read(received.compact());
        received.flip();
        yield count > 0;
      }
    };
  }

  /** Sends some of the remaining bytes. */
  void write(ByteBuffer... parts) throws IOException {
    if (wrap(parts) == Status.CLOSED) {
      throw new ClosedChannelException();
    }
  }

  /** Sends close_notify, without which GnuTLS reports an error. */
  void shutdownOutput() throws IOException {
    engine.closeOutbound();
    var _ = wrap(ByteBuffer.allocate(0));
  }

  private Status wrap(ByteBuffer... parts) throws IOException {
    encrypted.clear();
    SSLEngineResult result;
    do {
      result = engine.wrap(parts, encrypted);
    } while (result.bytesConsumed() > 0
        && parts[parts.length - 1].hasRemaining()
        && encrypted.remaining() >= recordBytes);
    encrypted.flip();
    while (encrypted.hasRemaining()) {
      channel.write(encrypted);
    }
    return result.getStatus();
  }

  private void runTasks() {
    Runnable task;
    while ((task = engine.getDelegatedTask()) != null) {
      task.run();
    }
  }
}
