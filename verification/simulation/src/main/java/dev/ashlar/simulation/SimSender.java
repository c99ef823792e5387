package dev.ashlar.simulation;

import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Sends the requests of one process through the simulated network. */
record SimSender(SimNetwork network, SimWorld world) implements RpcSender {

  @Override
  public CompletableFuture<RpcReply> send(
      String address, Message message, @Nullable ByteBuf payload, Duration timeout) {
    return network.send(world, false, world.process().name(), address, message, payload, timeout);
  }

  @Override
  public CompletableFuture<RpcReply> sendOnNewConnection(
      String address, Message message, Duration timeout) {
    return network.send(world, true, world.process().name(), address, message, null, timeout);
  }
}
