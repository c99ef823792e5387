package dev.ashlar.master.server;

import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** The network of a master under test that has no chunk servers. */
public final class NoChunkServers implements RpcSender {
  @Override
  public CompletableFuture<RpcReply> send(
      String address, Message message, ByteBuf payload, Duration timeout) {
    throw new AssertionError("Unexpected request to " + address + ": " + message);
  }
}
