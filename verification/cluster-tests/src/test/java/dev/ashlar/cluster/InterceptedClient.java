package dev.ashlar.cluster;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.protocol.security.Credentials;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/** A client whose requests a test can observe, delay or fail. */
final class InterceptedClient implements AutoCloseable {
  /** Receives a request, or the command inside it; {@code forward} sends it. */
  interface Interceptor {
    Interceptor NONE = (_, forward) -> forward.get();

    CompletableFuture<RpcReply> intercept(
        Object request, Supplier<CompletableFuture<RpcReply>> forward);
  }

  private final RpcClient toMasters;
  private final RpcClient toServers;
  private final AshlarFileSystem files;
  private volatile Interceptor interceptor = Interceptor.NONE;

  InterceptedClient(ClientConfig config) throws AshlarException {
    this(config, null);
  }

  InterceptedClient(ClientConfig config, Credentials credentials) throws AshlarException {
    this(config, credentials, RealWorld.INSTANCE);
  }

  InterceptedClient(ClientConfig config, Credentials credentials, World world)
      throws AshlarException {
    toMasters = new RpcClient("test-to-master", Role.MASTER, credentials);
    toServers = new RpcClient("test-to-server", Role.CHUNK_SERVER, credentials);
    files = AshlarFileSystem.connect(config, world, wrap(toMasters), wrap(toServers));
  }

  private RpcSender wrap(RpcSender sender) {
    return (address, message, payload, timeout) ->
        interceptor.intercept(
            message instanceof MasterRequest.Submit submit ? submit.command().unguarded() : message,
            () -> sender.send(address, message, payload, timeout));
  }

  AshlarFileSystem files() {
    return files;
  }

  void intercept(Interceptor next) {
    interceptor = next;
  }

  /** Intercepts only the next request of a type. */
  void once(Class<?> type, Interceptor action) {
    AtomicBoolean armed = new AtomicBoolean(true);
    intercept((request, forward) ->
        type.isInstance(request) && armed.getAndSet(false)
            ? action.intercept(request, forward)
            : forward.get());
  }

  static CompletableFuture<RpcReply> failure(ErrorCode code, String message) {
    return CompletableFuture.failedFuture(new AshlarException(code, message));
  }

  @Override
  public void close() {
    files.close();
    toMasters.close();
    toServers.close();
  }
}
