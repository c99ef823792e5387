package dev.ashlar.volume.nbd;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.volume.engine.BlockDevice;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves the requests of one connection concurrently, and replies in order of completion. */
final class Transmission {
  /** Requests in progress per connection. Further ones wait in the socket. */
  static final int MAX_REQUESTS = 64;

  private static final Logger LOG = LoggerFactory.getLogger(Transmission.class);
  private static final int MAX_STATUS_DESCRIPTORS = 4096;
  private static final long LOG_INTERVAL_NS = Duration.ofSeconds(10).toNanos();
  private static final ByteBuffer ZEROS = ByteBuffer.allocate(1 << 20).asReadOnlyBuffer();

  private final Wire wire;
  private final Handshake.Session session;
  private final BlockDevice device;
  private final BufferPool buffers;
  private final @Nullable OperationObserver observer;

  /** In bytes. A minimum charge per request also limits their number. */
  private final Semaphore budget = new Semaphore(Nbd.MAX_PAYLOAD_BYTES);

  private volatile long lastLoggedNs = System.nanoTime() - LOG_INTERVAL_NS;

  Transmission(
      Wire wire,
      Handshake.Session session,
      BufferPool buffers,
      @Nullable OperationObserver observer) {
    this.wire = wire;
    this.session = session;
    this.buffers = buffers;
    this.observer = observer;
    device = session.device();
  }

  /** Returns when the client has disconnected and all of its requests have ended. */
  void serve() throws IOException {
    try {
      while (wire.awaitInput()) {
        Request request = Request.decode(wire.receive(Request.BYTES));
        if (request.type() == Nbd.CMD_DISC) {
          return;
        }
        Request.Failure failure = request.validate(session);
        if (failure == null) {
          start(request);
        } else {
          wire.skip(request.type() == Nbd.CMD_WRITE ? request.length() : 0);
          wire.send(errorReply(request, failure));
        }
      }
    } finally {
      budget.acquireUninterruptibly(Nbd.MAX_PAYLOAD_BYTES); // every request has a timeout
    }
  }

  private void start(Request request) throws IOException {
    int length = (int) request.payloadBytes();
    int charge = Math.max(buffers.footprint(length), Nbd.MAX_PAYLOAD_BYTES / MAX_REQUESTS);
    budget.acquireUninterruptibly(charge);
    List<ByteBuffer> payload = buffers.take(length);
    Runnable release =
        () -> {
          buffers.release(payload);
          budget.release(charge);
        };
    try {
      if (request.type() == Nbd.CMD_WRITE) {
        for (ByteBuffer buffer : payload) {
          wire.receive(buffer.duplicate());
        }
      }
    } catch (IOException e) {
      release.run();
      throw e;
    }
    Thread.startVirtualThread(() -> {
      try {
        wire.send(replyTo(request, payload));
      } catch (IOException e) {
        wire.close(); // the client is gone
      } finally {
        release.run();
      }
    });
  }

  private ByteBuffer[] replyTo(Request request, List<ByteBuffer> payload) {
    long startNs = observer == null ? 0 : System.nanoTime();
    Request.Failure failure;
    try {
      ByteBuffer[] reply =
          switch (request.type()) {
            case Nbd.CMD_READ -> read(request, payload);
            case Nbd.CMD_BLOCK_STATUS -> blockStatus(request);
            default -> new ByteBuffer[] {modify(request, payload)};
          };
      report(request, startNs, "");
      return reply;
    } catch (AshlarException e) {
      if (System.nanoTime() - lastLoggedNs >= LOG_INTERVAL_NS) {
        lastLoggedNs = System.nanoTime();
        LOG.warn("A request to {} failed: {}", session.name(), e.getMessage());
      }
      failure =
          new Request.Failure(
              e.code() == ErrorCode.NO_SPACE ? Nbd.ENOSPC : Nbd.EIO, e.getMessage());
    } catch (RuntimeException e) {
      LOG.error("Internal error in {} to {}", request, session.name(), e);
      failure = new Request.Failure(Nbd.EIO, "Internal error; see the gateway's log");
    }
    report(request, startNs, failure.error() == Nbd.ENOSPC ? "ENOSPC" : "EIO");
    return new ByteBuffer[] {errorReply(request, failure)};
  }

  private void report(Request request, long startNs, String error) {
    if (observer != null) {
      observer.completed(
          request.operation(), System.nanoTime() - startNs, request.payloadBytes(), error);
    }
  }

  private ByteBuffer[] read(Request request, List<ByteBuffer> payload) throws AshlarException {
    ByteBuffer[] reply = new ByteBuffer[1 + payload.size()];
    reply[0] =
        session.structuredReplies()
            ? chunk(request, Nbd.REPLY_TYPE_OFFSET_DATA, 8, (int) request.length())
                .putLong(request.offset())
                .flip()
            : simpleReply(request, 0);
    long offset = request.offset();
    for (int i = 1; i < reply.length; i++) {
      reply[i] = payload.get(i - 1);
      device.read(offset, reply[i]);
      offset += reply[i].remaining();
    }
    return reply;
  }

  private ByteBuffer modify(Request request, List<ByteBuffer> payload) throws AshlarException {
    long offset = request.offset();
    if (request.type() == Nbd.CMD_WRITE) {
      for (ByteBuffer buffer : payload) {
        device.write(offset, buffer);
        offset += buffer.remaining();
      }
    } else if (request.has(Nbd.CMD_FLAG_NO_HOLE)) {
      for (long end = offset + request.length(); offset < end; offset += ZEROS.capacity()) {
        device.write(offset, ZEROS.slice(0, (int) Math.min(ZEROS.capacity(), end - offset)));
      }
    } else if (request.modifies()) {
      device.trim(offset, request.length());
    }
    if (request.type() == Nbd.CMD_FLUSH || request.has(Nbd.CMD_FLAG_FUA)) {
      device.flush();
    }
    return simpleReply(request, 0);
  }

  private ByteBuffer[] blockStatus(Request request) throws AshlarException {
    ByteBuffer descriptors =
        ByteBuffer.allocate(8 * (request.has(Nbd.CMD_FLAG_REQ_ONE) ? 1 : MAX_STATUS_DESCRIPTORS));
    for (long done = 0; done < request.length() && descriptors.hasRemaining(); ) {
      BlockDevice.Allocation run =
          device.allocation(request.offset() + done, request.length() - done);
      descriptors
          .putInt((int) run.length())
          .putInt(run.allocated() ? 0 : Nbd.STATE_HOLE | Nbd.STATE_ZERO);
      done += run.length();
    }
    ByteBuffer header = chunk(request, Nbd.REPLY_TYPE_BLOCK_STATUS, 4, descriptors.position());
    return new ByteBuffer[] {header.putInt(Nbd.ALLOCATION_CONTEXT_ID).flip(), descriptors.flip()};
  }

  private ByteBuffer errorReply(Request request, Request.Failure failure) {
    if (!session.structuredReplies()) {
      return simpleReply(request, failure.error());
    }
    byte[] message = Nbd.message(failure.message());
    return chunk(request, Nbd.REPLY_TYPE_ERROR, 6 + message.length, 0)
        .putInt(failure.error())
        .putShort((short) message.length)
        .put(message)
        .flip();
  }

  private static ByteBuffer simpleReply(Request request, int error) {
    return ByteBuffer.allocate(16)
        .putInt(Nbd.SIMPLE_REPLY_MAGIC)
        .putInt(error)
        .putLong(request.cookie())
        .flip();
  }

  /** The header of a final structured chunk, with room for its first {@code inlineBytes}. */
  private static ByteBuffer chunk(Request request, int type, int inlineBytes, int followingBytes) {
    return ByteBuffer.allocate(20 + inlineBytes)
        .putInt(Nbd.STRUCTURED_REPLY_MAGIC)
        .putShort(Nbd.REPLY_FLAG_DONE)
        .putShort((short) type)
        .putLong(request.cookie())
        .putInt(inlineBytes + followingBytes);
  }
}
