package dev.ashlar.protocol.rpc;

import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.Messages;
import dev.ashlar.protocol.security.PeerIdentity;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.util.ResourceLeakDetector;
import io.netty.util.ResourceLeakDetectorFactory;
import io.netty.util.ResourceLeakTracker;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A request of one connection. Replies are encoded on the calling thread and sent by the event
 * loop. One that is forgotten shows up in Netty's leak detector.
 */
final class ServerRequest implements RpcRequest {
  private static final Logger LOG = LoggerFactory.getLogger(ServerRequest.class);
  private static final ResourceLeakDetector<ServerRequest> LEAKS =
      ResourceLeakDetectorFactory.instance().newResourceLeakDetector(ServerRequest.class);

  /**
   * A reply to be sent.
   *
   * @param requestBytes the request's payload size, which is released from the limits once the
   *     reply is sent
   */
  record Answer(OutFrame frame, int requestBytes, Consumer<@Nullable Throwable> onSent) {}

  /** The connection on which a request has arrived. */
  interface Origin {
    String peer();

    @Nullable PeerIdentity identity();

    @Nullable OperationObserver observer();

    void answer(Answer answer);
  }

  private final Origin connection;
  private final long id;
  private final Message message;
  private final ByteBuf payload;
  private final int payloadBytes;
  private final @Nullable OperationObserver observer;
  private final long arrivedNs;
  private final AtomicBoolean answered = new AtomicBoolean();
  private final @Nullable ResourceLeakTracker<ServerRequest> leak = LEAKS.track(this);

  ServerRequest(Origin connection, long id, Message message, ByteBuf payload) {
    this.connection = connection;
    this.id = id;
    this.message = message;
    this.payload = payload;
    this.payloadBytes = payload.readableBytes();
    this.observer = connection.observer();
    this.arrivedNs = observer == null ? 0 : System.nanoTime();
  }

  @Override
  public Message message() {
    return message;
  }

  @Override
  public ByteBuf payload() {
    return payload;
  }

  @Override
  public String peer() {
    return connection.peer();
  }

  @Override
  public @Nullable PeerIdentity identity() {
    return connection.identity();
  }

  boolean isAnswered() {
    return answered.get();
  }

  @Override
  public void reply(Message reply) {
    answer(reply, Unpooled.EMPTY_BUFFER, List.of(), ServerRequest::ignoreOutcome);
  }

  @Override
  public void reply(Message reply, ByteBuf replyPayload) {
    answer(reply, replyPayload, List.of(), ServerRequest::ignoreOutcome);
  }

  @Override
  public void reply(
      Message reply, List<FileSlice> replyPayload, Consumer<@Nullable Throwable> onSent) {
    answer(
        reply,
        Unpooled.EMPTY_BUFFER,
        replyPayload.stream().filter(slice -> slice.length() > 0).toList(),
        onSent);
  }

  @Override
  public void fail(ErrorCode code, String detail) {
    reply(new ErrorReply(code, detail));
  }

  private void answer(
      Message reply,
      ByteBuf replyPayload,
      List<FileSlice> slices,
      Consumer<@Nullable Throwable> onSent) {
    if (!answered.compareAndSet(false, true)) {
      replyPayload.release();
      onSent.accept(null);
      throw new IllegalStateException(
          "Request " + id + " of " + peer() + " is answered twice, now by " + reply);
    }
    if (leak != null) {
      leak.close(this);
    }
    OutFrame frame = new OutFrame(Frames.REPLY, id, encode(reply), replyPayload, slices);
    ErrorReply tooLarge = tooLarge(frame);
    report(tooLarge == null ? reply : tooLarge, frame.payloadBytes());
    if (tooLarge != null) {
      LOG.error(
          "The answer to {} of {} cannot be sent: {}",
          message.getClass().getSimpleName(),
          peer(),
          tooLarge.detail());
      replyPayload.release();
      frame = OutFrame.of(Frames.REPLY, id, encode(tooLarge));
    }
    connection.answer(new Answer(frame, payloadBytes, onSent));
  }

  private void report(Message reply, long replyBytes) {
    if (observer != null) {
      Object operation =
          message instanceof MasterRequest.Submit submit ? submit.command().unguarded() : message;
      observer.completed(
          operation.getClass().getSimpleName(),
          System.nanoTime() - arrivedNs,
          payloadBytes + replyBytes,
          reply instanceof ErrorReply error ? error.code().name() : "");
    }
  }

  private static void ignoreOutcome(@Nullable Throwable failure) {}

  /**
   * Falls back to an error reply if the message cannot be encoded, because the peer must get a
   * reply.
   */
  private byte[] encode(Message reply) {
    try {
      return Messages.encode(reply);
    } catch (RuntimeException e) {
      LOG.error(
          "The answer to {} of {} cannot be encoded",
          message.getClass().getSimpleName(),
          peer(),
          e);
      return Messages.encode(
          new ErrorReply(ErrorCode.INTERNAL, "The answer cannot be encoded: see the server's log"));
    }
  }

  private static @Nullable ErrorReply tooLarge(OutFrame frame) {
    String excess = Frames.excess(frame.header().length, frame.payloadBytes());
    return excess == null
        ? null
        : new ErrorReply(
            ErrorCode.TOO_LARGE, "The answer has " + excess + ": ask for less at once");
  }
}
