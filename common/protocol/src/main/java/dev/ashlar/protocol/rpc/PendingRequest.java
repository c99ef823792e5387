package dev.ashlar.protocol.rpc;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import io.netty.buffer.ByteBuf;
import java.util.concurrent.CompletableFuture;

/**
 * A client request that awaits its reply. Once submitted, everything but {@link #answer} belongs to
 * the event loop of its {@link ConnectionSlot}.
 */
final class PendingRequest {
  private final String name;
  private final byte[] header;
  private final ByteBuf payload;
  private final int payloadBytes;
  private final long deadlineNs;
  private final CompletableFuture<RpcReply> answer = new CompletableFuture<>();
  private boolean sent;

  /**
   * @param name name of the request, for errors
   * @param deadlineNs in the time of System.nanoTime
   */
  PendingRequest(String name, byte[] header, ByteBuf payload, long deadlineNs) {
    this.name = name;
    this.header = header;
    this.payload = payload;
    this.payloadBytes = payload.readableBytes();
    this.deadlineNs = deadlineNs;
  }

  CompletableFuture<RpcReply> answer() {
    return answer;
  }

  String name() {
    return name;
  }

  int payloadBytes() {
    return payloadBytes;
  }

  long deadlineNs() {
    return deadlineNs;
  }

  /** Whether the request was answered, has failed or was cancelled. */
  boolean isDone() {
    return answer.isDone();
  }

  /** Creates the frame to send, which takes ownership of the payload. */
  OutFrame frame(long id) {
    sent = true;
    return new OutFrame(Frames.REQUEST, id, header, payload, java.util.List.of());
  }

  void complete(RpcReply reply) {
    if (!answer.complete(reply)) {
      reply.close();
    }
  }

  void fail(ErrorCode code, String detail) {
    fail(new AshlarException(code, detail));
  }

  /** Fails the request, and releases the payload if it was not sent. */
  void fail(AshlarException error) {
    if (!sent) {
      sent = true;
      payload.release();
    }
    answer.completeExceptionally(error);
  }
}
