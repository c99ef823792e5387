package dev.ashlar.cluster;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A client that reaches no server from its Nth command on, as if its process had been killed.
 * Queries, sessions and leases change no file, and are not counted.
 */
final class DoomedClient implements AutoCloseable {
  final AshlarFileSystem fs;

  private final RpcClient masters = new RpcClient("doomed-to-master", Role.MASTER);
  private final RpcClient servers = new RpcClient("doomed-to-server", Role.CHUNK_SERVER);
  private final AtomicInteger remaining;
  private final boolean endsSession;

  /**
   * @param endsSession whether closing it releases its leases, which otherwise have to expire
   */
  DoomedClient(String address, int fatalCommand, boolean endsSession) throws AshlarException {
    this.endsSession = endsSession;
    remaining = new AtomicInteger(fatalCommand);
    Duration brief = Duration.ofSeconds(10);
    fs =
        AshlarFileSystem.connect(
            ClientConfig.of(address).withMasterDeadline(brief).withBlockTimeout(brief),
            RealWorld.INSTANCE,
            guard(masters),
            guard(servers));
  }

  boolean isDead() {
    return remaining.get() <= 0;
  }

  private RpcSender guard(RpcSender sender) {
    return (address, message, payload, timeout) -> {
      if (admits(message)) {
        return sender.send(address, message, payload, timeout);
      }
      if (payload != null) {
        payload.release();
      }
      // The client would retry a network error until its deadline.
      return CompletableFuture.failedFuture(new AshlarException(ErrorCode.PERMISSION, "Killed"));
    };
  }

  private boolean admits(Message message) {
    if (!(message instanceof MasterRequest.Submit submit)) {
      return !isDead();
    }
    return switch (submit.command()) {
      case Command.CloseSession _ -> endsSession;
      case Command.OpenSession _,
          Command.AcquireLease _,
          StoreCommand.LeaseStoreFile _,
          AttachmentCommand.LeaseVolume _,
          Command.ReleaseLease _ ->
          !isDead();
      default -> remaining.decrementAndGet() > 0;
    };
  }

  @Override
  public void close() {
    remaining.set(0);
    try (masters;
        servers) {
      fs.close();
    }
  }
}
