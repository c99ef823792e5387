package dev.ashlar.cli.status;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import java.time.Duration;
import java.util.List;

/** Asks each master itself, because the leader notices only after a while that one has stopped. */
public final class FollowerLag implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private final RpcClient rpc;

  /** The leader's log position at the first poll. A moving target might never be reached. */
  private long target = -1;

  public FollowerLag(Invocation in) throws AshlarException {
    rpc = new RpcClient("ashlar", Role.MASTER, CredentialsOption.load(in));
  }

  /** The masters that do not answer, do not follow the leader, or lack entries of its log. */
  public List<String> behind(ClusterStatus ofLeader) {
    target = target < 0 ? applied(ofLeader) : target;
    return ofLeader.masters().stream()
        .filter(master ->
            !master.leader() && !(master.reachable() && follows(master, ofLeader.leader())))
        .map(ClusterStatus.Master::name)
        .toList();
  }

  private boolean follows(ClusterStatus.Master master, String leader) {
    try (RpcReply reply =
        rpc.call(master.clientAddress(), new MasterRequest.GetStatus(), TIMEOUT)) {
      return reply.message() instanceof MasterReply.StatusReply(ClusterStatus own)
          && own.answeredBy().equals(master.name())
          && own.leader().equals(leader)
          && applied(own) >= target;
    } catch (AshlarException e) {
      return false; // a master that does not answer counts as behind
    }
  }

  private static long applied(ClusterStatus status) {
    return status.masters().stream()
        .filter(master -> master.name().equals(status.answeredBy()))
        .mapToLong(ClusterStatus.Master::applied)
        .sum();
  }

  @Override
  public void close() {
    rpc.close();
  }
}
