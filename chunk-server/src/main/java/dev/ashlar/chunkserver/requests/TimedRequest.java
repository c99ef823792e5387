package dev.ashlar.chunkserver.requests;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.FileSlice;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.security.PeerIdentity;
import io.netty.buffer.ByteBuf;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A request that reports its start time when its reply is ready. A failed request reports nothing.
 */
record TimedRequest(RpcRequest request, long startNs, LongConsumer onReply) implements RpcRequest {
  @Override
  public Message message() {
    return request.message();
  }

  @Override
  public ByteBuf payload() {
    return request.payload();
  }

  @Override
  public String peer() {
    return request.peer();
  }

  @Override
  public @Nullable PeerIdentity identity() {
    return request.identity();
  }

  @Override
  public void reply(Message message) {
    onReply.accept(startNs);
    request.reply(message);
  }

  @Override
  public void reply(Message message, ByteBuf payload) {
    onReply.accept(startNs);
    request.reply(message, payload);
  }

  @Override
  public void reply(
      Message message, List<FileSlice> payload, Consumer<@Nullable Throwable> onSent) {
    onReply.accept(startNs);
    request.reply(message, payload, onSent);
  }

  @Override
  public void fail(ErrorCode code, String detail) {
    request.fail(code, detail);
  }

  @Override
  public void fail(AshlarException error) {
    request.fail(error);
  }
}
