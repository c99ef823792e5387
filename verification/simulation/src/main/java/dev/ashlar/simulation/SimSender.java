package dev.ashlar.simulation;

import dev.ashlar.chunkserver.server.ChunkServerEnvironment;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Sends the requests of one process through the simulated network. */
record SimSender(SimNetwork network, SimWorld world) implements ChunkServerEnvironment.Sender {

  @Override
  public CompletableFuture<RpcReply> send(
      String address, Message message, @Nullable ByteBuf payload, Duration timeout) {
    return network.send(world, world.process().name(), address, message, payload, timeout);
  }

  @Override
  public void close() {}
}
