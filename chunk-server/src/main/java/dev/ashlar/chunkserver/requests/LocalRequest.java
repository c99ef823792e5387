package dev.ashlar.chunkserver.requests;

import dev.ashlar.chunkserver.store.FileExtent;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.FileSlice;
import dev.ashlar.protocol.rpc.PayloadPool;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcRequest;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A request of a chunk server to itself, which bypasses the network. */
public record LocalRequest(Message message, CompletableFuture<RpcReply> answer)
    implements RpcRequest {
  @Override
  public ByteBuf payload() {
    return Unpooled.EMPTY_BUFFER;
  }

  @Override
  public String peer() {
    return "this server";
  }

  @Override
  public void reply(Message reply) {
    reply(reply, Unpooled.EMPTY_BUFFER);
  }

  @Override
  public void reply(Message reply, ByteBuf payload) {
    answer.complete(new RpcReply(reply, payload));
  }

  @Override
  public void reply(Message reply, List<FileSlice> payload, Consumer<@Nullable Throwable> onSent) {
    ByteBuf copy = PayloadPool.buffer((int) payload.stream().mapToLong(FileSlice::length).sum());
    try {
      for (FileSlice slice : payload) {
        PageCache.copy(new FileExtent(slice.file(), slice.position(), (int) slice.length()), copy);
      }
    } catch (IOException e) {
      copy.release();
      onSent.accept(e);
      fail(ErrorCode.UNAVAILABLE, "Cannot read a local block: " + e);
      return;
    }
    onSent.accept(null);
    reply(reply, copy);
  }

  @Override
  public void fail(ErrorCode code, String detail) {
    fail(new AshlarException(code, detail));
  }

  @Override
  public void fail(AshlarException error) {
    answer.completeExceptionally(error);
  }
}
