package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.protocol.security.Credentials;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A transport over an {@link RpcSender}, which it may own. */
public final class RpcTransport implements Transport {
  private final RpcSender sender;
  private final Runnable close;

  /** With mutual TLS if there are credentials. */
  public RpcTransport(String name, Role expected, @Nullable Credentials credentials) {
    RpcClient client = new RpcClient(name, expected, credentials);
    this.sender = client;
    this.close = client::close;
  }

  /** Over a sender that the caller closes. */
  public RpcTransport(RpcSender sender) {
    this.sender = sender;
    this.close = () -> {};
  }

  @Override
  public CompletableFuture<RpcReply> send(
      String address, Message message, @Nullable ByteBuf payload, Duration timeout) {
    return sender.send(address, message, payload, timeout);
  }

  @Override
  public void close() {
    close.run();
  }
}
