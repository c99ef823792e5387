package dev.ashlar.block.nbd;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.WriteThrough;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves the requests of one connection concurrently, and replies in order of completion. */
final class Transmission {

  private static final Logger LOG = LoggerFactory.getLogger(Transmission.class);

  private static final int MAX_STATUS_DESCRIPTORS = 512;
  private static final long LOG_INTERVAL_NS = Duration.ofSeconds(10).toNanos();

  private final Wire wire;
  private final Handshake.Session session;
  private final BlockDevice device;
  private final Replies replies;
  private final RequestBudget budget;
  private final Dispatcher dispatcher = new Dispatcher(System::nanoTime);
  private final @Nullable OperationObserver observer;

  /** Null unless the client is a mapping. */
  private final @Nullable SpaceWaiters spaceWaiters;

  private volatile long lastLoggedNs = System.nanoTime() - LOG_INTERVAL_NS;

  /** Set once the client has asked to disconnect, which obliges the server to finish its work. */
  private volatile boolean disconnecting;

  private volatile boolean clientGone;

  /** Carries out a request, and returns the rest of its reply. */
  @FunctionalInterface
  private interface Handler {
    /** An AshlarException fails the request; any other IOException ends the connection. */
    ByteBuffer[] run() throws IOException;
  }

  Transmission(
      Wire wire,
      Handshake.Session session,
      ExportBuffers buffers,
      @Nullable SpaceWaiters spaceWaiters,
      @Nullable OperationObserver observer) {
    this.wire = wire;
    this.session = session;
    this.spaceWaiters = spaceWaiters;
    budget = new RequestBudget(buffers, session.name(), spaceWaiters != null);
    this.observer = observer;
    device = session.device();
    replies = new Replies(session.structuredReplies());
  }

  /** Returns when the input has ended and all requests have been answered. */
  void serve() throws IOException {
    // The export outlives this connection, so it must not keep a callback for it.
    CompletableFuture<Boolean> ended = new CompletableFuture<>();
    var _ = CompletableFuture.anyOf(session.use().revoked(), ended).thenRun(this::closeIfRevoked);
    try {
      dispatcher.run(this::receive);
    } finally {
      if (!wire.isDraining()) {
        clientGone = true;
      }
      budget.awaitIdle(); // every request has a timeout, or ends with the input
      ended.complete(true);
    }
  }

  /** The next request that can run by itself, or null at the end of the input. */
  private @Nullable Runnable receive() throws IOException {
    while (wire.awaitInput()) {
      Request request = Request.decode(wire.receive(Request.BYTES));
      if (request.type() == Nbd.CMD_DISC) {
        disconnecting = true;
        wire.noteClosedByClient();
        break;
      }
      Request.Failure failure = request.validate(session);
      if (failure != null) {
        wire.skip(request.type() == Nbd.CMD_WRITE ? request.length() : 0);
        wire.send(replies.error(request, failure));
        continue;
      }
      Runnable execution = prepare(request);
      if (execution != null) {
        return execution;
      }
    }
    return null;
  }

  private void closeIfRevoked() {
    if (session.use().revoked().isDone()) {
      wire.close();
    }
  }

  /** Receives the payload. Returns null if the request had to be streamed, and so is done. */
  private @Nullable Runnable prepare(Request request) throws IOException {
    RequestBudget.Grant grant = budget.acquire((int) request.payloadBytes());
    List<ByteBuffer> payload = grant.payload();
    boolean started = false;
    try {
      if (grant.streams()) {
        stream(request, payload.getFirst());
        return null;
      }
      if (request.type() == Nbd.CMD_WRITE) {
        for (ByteBuffer buffer : payload) {
          wire.receive(buffer.duplicate());
        }
      }
      started = true;
      return () -> execute(request, grant);
    } finally {
      if (!started) {
        grant.release();
      }
    }
  }

  private void execute(Request request, RequestBudget.Grant grant) {
    try {
      answer(request, () -> perform(request, grant.payload()));
    } catch (IOException e) {
      clientGone = true;
      wire.close();
    } finally {
      grant.release();
    }
  }

  private ByteBuffer[] perform(Request request, List<ByteBuffer> payload) throws IOException {
    try {
      return switch (request.type()) {
        case Nbd.CMD_READ -> awaitingSpace(request, () -> read(request, payload)); // it may flush
        case Nbd.CMD_BLOCK_STATUS -> blockStatus(request);
        default -> {
          PendingChange change = new PendingChange(request, payload);
          yield awaitingSpace(request, () -> modify(request, _ -> change.applyRest()));
        }
      };
    } finally {
      dispatcher.answering();
    }
  }

  /** A mapping's request waits outside the order of changes, so that a trim can overtake it. */
  private <T> T awaitingSpace(Request request, Calls.Call<T, IOException> attempt)
      throws IOException {
    return spaceWaiters == null
        ? attempt.run()
        : spaceWaiters.retry(
            session.name(), request.payloadBytes(), () -> clientGone || wire.isDraining(), attempt);
  }

  private void answer(Request request, Handler handler) throws IOException {
    long startNs = observer == null ? 0 : System.nanoTime();
    ByteBuffer[] reply;
    String error = "";
    try {
      reply = handler.run();
    } catch (AshlarException | RuntimeException e) {
      if (session.use().revoked().isDone()) {
        throw new IOException("The export was revoked", e); // the client will repeat the request
      }
      Request.Failure failure = failure(request, e);
      error = failure.name();
      reply = new ByteBuffer[] {replies.error(request, failure)};
    }
    if (observer != null) {
      observer.completed(
          request.operation(), System.nanoTime() - startNs, request.payloadBytes(), error);
    }
    wire.send(reply);
  }

  private Request.Failure failure(Request request, Exception cause) {
    if (!(cause instanceof AshlarException failure)) {
      LOG.error("Internal error in {} to {}", request, session.name(), cause);
      return new Request.Failure(Nbd.EIO, "Internal error; see the gateway's log");
    }
    if (System.nanoTime() - lastLoggedNs >= LOG_INTERVAL_NS) {
      lastLoggedNs = System.nanoTime();
      LOG.warn("A request to {} failed: {}", session.name(), failure.getMessage());
    }
    int error =
        failure.code() == ErrorCode.NO_SPACE
            ? Nbd.ENOSPC
            : failure.code() == ErrorCode.LEASE_LOST ? Nbd.EPERM : Nbd.EIO;
    return new Request.Failure(error, failure.getMessage());
  }

  private ByteBuffer[] read(Request request, List<ByteBuffer> payload) throws AshlarException {
    ByteBuffer[] reply = new ByteBuffer[1 + payload.size()];
    long offset = request.offset();
    reply[0] = replies.data(request, offset, (int) request.length());
    for (int i = 1; i < reply.length; i++) {
      reply[i] = payload.get(i - 1);
      device.read(offset, reply[i]);
      offset += reply[i].remaining();
    }
    return reply;
  }

  private ByteBuffer[] modify(Request request, WriteThrough.Change<IOException> change)
      throws IOException {
    if (request.modifies() && device instanceof WriteThrough durable) {
      durable.change(request.offset(), request.length(), change);
    } else {
      change.applyTo(device);
      if (request.type() == Nbd.CMD_FLUSH || request.has(Nbd.CMD_FLAG_FUA)) {
        device.flush();
      }
    }
    return new ByteBuffer[] {replies.success(request)};
  }

  /** The change of a request. After a failure, it goes on with the part that has failed. */
  private final class PendingChange {
    private final Request request;
    private final List<ByteBuffer> payload;
    private int written;
    private long offset;

    PendingChange(Request request, List<ByteBuffer> payload) {
      this.request = request;
      this.payload = payload;
      offset = request.offset();
    }

    void applyRest() throws IOException {
      long end = request.offset() + request.length();
      if (request.modifies() && offset < end) {
        admit(offset, end - offset, target -> applyRest(target, end));
      }
    }

    /** NO_HOLE cannot reserve space in a log, where every later write takes new space anyway. */
    private void applyRest(BlockDevice target, long end) throws AshlarException {
      if (request.type() != Nbd.CMD_WRITE) {
        target.trim(offset, end - offset);
        offset = end;
      }
      for (; written < payload.size(); written++) {
        target.write(offset, payload.get(written));
        offset += payload.get(written).remaining();
      }
    }
  }

  /** Runs a change once the export admits it, unless the client has died while it waited. */
  private void admit(long offset, long length, WriteThrough.Change<IOException> change)
      throws IOException {
    WriteThrough.Change<IOException> admitted =
        target -> {
          session.use().beforeChange().run();
          if (clientGone && !disconnecting) {
            throw new EOFException("The client disconnected"); // and may have written elsewhere
          }
          change.applyTo(target);
        };
    if (device instanceof WriteThrough durable) {
      durable.inOrder(offset, length, admitted);
    } else {
      admitted.applyTo(device);
    }
  }

  private ByteBuffer[] blockStatus(Request request) throws AshlarException {
    List<MetaContexts.Context> contexts = session.contexts();
    ByteBuffer[] reply = new ByteBuffer[2 * contexts.size()];
    for (int i = 0; i < contexts.size(); i++) {
      ByteBuffer descriptors =
          ByteBuffer.allocate(8 * (request.has(Nbd.CMD_FLAG_REQ_ONE) ? 1 : MAX_STATUS_DESCRIPTORS));
      for (long done = 0; done < request.length() && descriptors.hasRemaining(); ) {
        MetaContexts.Status run =
            contexts.get(i).at(request.offset() + done, request.length() - done);
        descriptors.putInt((int) run.length()).putInt(run.flags());
        done += run.length();
      }
      reply[2 * i] =
          replies.blockStatus(
              request,
              Nbd.ALLOCATION_CONTEXT_ID + i,
              i == contexts.size() - 1,
              descriptors.position());
      reply[2 * i + 1] = descriptors.flip();
    }
    return reply;
  }

  /** Serves a read or write piece by piece, on the thread that receives. */
  private void stream(Request request, ByteBuffer buffer) throws IOException {
    if (request.type() == Nbd.CMD_READ) {
      answer(request, () -> streamRead(request, buffer));
      return;
    }
    AtomicBoolean received = new AtomicBoolean(); // a retry repeats only the flush
    WriteThrough.Change<IOException> once =
        _ -> {
          if (!received.getAndSet(true)) {
            streamWrite(request, buffer);
          }
        };
    answer(request, () -> awaitingSpace(request, () -> modify(request, once)));
  }

  private void streamWrite(Request request, ByteBuffer buffer) throws IOException {
    long end = request.offset() + request.length();
    for (long at = request.offset(); at < end; at += buffer.limit()) {
      wire.receive(piece(buffer, at, end).duplicate());
      try {
        long offset = at;
        var _ =
            awaitingSpace(
                request,
                Calls.asCall(
                    () -> admit(offset, buffer.limit(), target -> target.write(offset, buffer))));
      } catch (AshlarException | RuntimeException e) {
        wire.skip(end - at - buffer.limit());
        throw e;
      }
    }
  }

  private ByteBuffer[] streamRead(Request request, ByteBuffer buffer) throws IOException {
    long end = request.offset() + request.length();
    if (replies.structured() && !request.has(Nbd.CMD_FLAG_DF)) {
      for (long at = request.offset(); at < end; at += buffer.limit()) {
        device.read(at, piece(buffer, at, end));
        wire.send(replies.data(request, at, buffer.limit()), buffer);
      }
      return new ByteBuffer[0];
    }
    device.read(request.offset(), piece(buffer, request.offset(), end));
    try (Wire.Message _ = wire.beginMessage()) {
      wire.send(replies.data(request, request.offset(), (int) request.length()), buffer);
      for (long at = request.offset() + buffer.limit(); at < end; at += buffer.limit()) {
        try {
          device.read(at, piece(buffer, at, end));
        } catch (AshlarException | RuntimeException e) {
          wire.close(); // the header announced data, so no error can be sent
          throw e;
        }
        wire.send(buffer);
      }
    }
    return new ByteBuffer[0];
  }

  /** Sizes a buffer for the next piece of a range, which ends on a block boundary. */
  private static ByteBuffer piece(ByteBuffer buffer, long at, long end) {
    return buffer.clear().limit((int) Math.min(end - at, buffer.capacity() - at % BLOCK_BYTES));
  }
}
