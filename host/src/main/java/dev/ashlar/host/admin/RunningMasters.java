package dev.ashlar.host.admin;

import dev.ashlar.cli.FailedException;
import dev.ashlar.master.backup.RecoveredState;
import dev.ashlar.master.backup.StatePosition;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.RecoveryReply.MasterPosition;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.security.Credentials;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Asks masters one by one, without a leader, whether they forbid a recovery. */
public final class RunningMasters implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private final RpcClient rpc;

  public RunningMasters(@Nullable Credentials credentials) {
    rpc = new RpcClient("recovery", Role.MASTER, credentials);
  }

  private @Nullable Message ask(String address, Message request) {
    try (RpcReply reply = rpc.call(address, request, TIMEOUT)) {
      return reply.message();
    } catch (AshlarException e) {
      return null; // the report names it as not examined
    }
  }

  /** The masters that answer, by their addresses. */
  Map<String, ClusterStatus> statuses(Collection<String> addresses) {
    Map<String, ClusterStatus> statuses = new LinkedHashMap<>();
    for (String address : new LinkedHashSet<>(addresses)) {
      if (ask(address, new MasterRequest.GetStatus())
          instanceof MasterReply.StatusReply(ClusterStatus status)) {
        statuses.put(address, status);
      }
    }
    return statuses;
  }

  public void requireNoMajority(Collection<String> addresses) throws FailedException {
    Collection<ClusterStatus> statuses = statuses(addresses).values();
    Set<String> running =
        statuses.stream().map(ClusterStatus::answeredBy).collect(Collectors.toSet());
    for (ClusterStatus status : statuses) {
      List<String> present =
          status.masters().stream()
              .map(ClusterStatus.Master::name)
              .filter(running::contains)
              .toList();
      if (status.answeredBy().equals(status.leader())
          || 2 * present.size() > status.masters().size()) {
        throw new FailedException(
            "A majority of the masters still runs (%s), so the cluster needs no recovery. 'ashlar doctor' names the remedy for a master that is lost or cut off"
                .formatted(String.join(", ", present)));
      }
    }
  }

  /** Fails if the log of a running master may go beyond a state. */
  void requireNotAhead(String address, ClusterStatus status, RecoveredState state)
      throws FailedException {
    if (status.cluster() != state.info().cluster()) {
      return; // a standby has no metadata
    }
    if (ask(address, new RecoveryRequest.GetMasterPosition()) instanceof MasterPosition end
        && (end.restored()
            || !new StatePosition(end.timeline(), end.term(), end.index())
                .isAfter(state.position()))) {
      return;
    }
    throw new FailedException(
        "Master %s still runs at %s, and may have newer metadata than this host can read. Run 'ashlar recover' on that host. To give up its changes instead, stop it"
            .formatted(status.answeredBy(), address));
  }

  @Override
  public void close() {
    rpc.close();
  }
}
