package dev.ashlar.master.server;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Introduced;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MonitorReply.PeerAddresses;
import dev.ashlar.protocol.message.MonitorRequest.AnnounceMaster;
import dev.ashlar.protocol.message.MonitorRequest.RejoinMaster;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.protocol.security.Credentials;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** RPC client that asks other masters for their identity. Calls block. Thread-safe. */
final class MasterClient implements PeerDiscovery.PeerClient, AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);
  private static final Duration TRANSFER_TIMEOUT = Duration.ofSeconds(30);
  private static final Duration MEMBERSHIP_TIMEOUT = Duration.ofMinutes(3);

  private final String name;
  private final RpcClient client;

  MasterClient(String name, @Nullable Credentials credentials) {
    this.name = name;
    client = new RpcClient(name, Role.MASTER, credentials);
  }

  /** For requests that must not block. */
  RpcSender sender() {
    return client;
  }

  @Override
  public Introduced introduce(String address, long incarnation) throws AshlarException {
    return ask(address, new MasterRequest.Introduce(name, incarnation));
  }

  Introduced join(String address, long incarnation) throws AshlarException {
    return viaLeader(address, leader -> ask(leader, new MasterRequest.Join(name, incarnation)));
  }

  RecoveryReply.RestoredPart readRestored(String address, RecoveryRequest.ReadRestored request)
      throws AshlarException {
    try (RpcReply reply = client.call(address, request, TRANSFER_TIMEOUT)) {
      return (RecoveryReply.RestoredPart) reply.message();
    }
  }

  /** Returns the leader's message. */
  String rejoin(String address, RejoinMaster request) throws AshlarException {
    return viaLeader(
        address,
        leader -> {
          try (RpcReply reply = client.call(leader, request, MEMBERSHIP_TIMEOUT)) {
            return ((MasterReply.Text) reply.message()).text();
          }
        });
  }

  private interface Call<T> {
    T to(String address) throws AshlarException;
  }

  /** Follows one redirect to the leader. */
  private static <T> T viaLeader(String address, Call<T> call) throws AshlarException {
    try {
      return call.to(address);
    } catch (AshlarException e) {
      String leader = String.valueOf(e.getMessage());
      if (e.code() != ErrorCode.NOT_LEADER || leader.isEmpty()) {
        throw e;
      }
      return call.to(leader);
    }
  }

  @Override
  public PeerAddresses announce(String address, AnnounceMaster self) throws AshlarException {
    try (RpcReply reply = client.call(address, self, TIMEOUT)) {
      return (PeerAddresses) reply.message();
    }
  }

  private Introduced ask(String address, MasterRequest request) throws AshlarException {
    try (RpcReply reply = client.call(address, request, TIMEOUT)) {
      if (reply.message() instanceof Introduced i) {
        return i;
      }
      throw new AshlarException(
          ErrorCode.INTERNAL, "The master at " + address + " did not identify itself");
    }
  }

  @Override
  public void close() {
    client.close();
  }
}
