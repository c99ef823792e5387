package dev.ashlar.master.leader;

import dev.ashlar.master.disks.DiskAdmission;
import dev.ashlar.master.leader.blocks.TaskDispatcher;
import dev.ashlar.master.leader.content.TokenIssuer;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.liveness.StoppedServers;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.LogCommand;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Release;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Passes the parts of each chunk server's heartbeat to the leader's services, and collects their
 * orders. Thread-safe.
 */
public final class HeartbeatHandler {
  /** Identical proposals within this interval are suppressed. */
  private static final long PROPOSAL_DEDUP_NS = 3_000_000_000L;

  private final Leader leader;
  private final Metadata metadata;
  private final TaskDispatcher dispatcher;
  private final StoppedServers stopped;
  private final TokenIssuer tokenIssuer;
  private final Map<LogCommand, Long> proposed = new HashMap<>();
  private volatile List<String> masters = List.of();

  HeartbeatHandler(
      Leader leader,
      Metadata metadata,
      TaskDispatcher dispatcher,
      StoppedServers stopped,
      TokenIssuer tokenIssuer) {
    this.leader = leader;
    this.metadata = metadata;
    this.dispatcher = dispatcher;
    this.stopped = stopped;
    this.tokenIssuer = tokenIssuer;
  }

  /** Sets the client addresses of the masters, which chunk servers are told. */
  void masters(List<String> addresses) {
    masters = addresses;
  }

  /** Processes a chunk server's heartbeat and returns its tasks, keys and other instructions. */
  public MasterReply.Orders handle(Heartbeat h) throws AshlarException {
    leader.content().heard(h);
    leader.rollback().inspect(h);
    // Record the clock first, so that it is known by the time that the server counts as present.
    leader.clock().record("chunk server " + h.server(), h.host(), h.clockMs());
    leader.storage().recordServer(h.server(), h.encrypted());
    leader.processes().recordServer(false, h.server(), Release.of(h.release()));
    Topology topology = metadata.topology();
    leader.liveness().topology(topology);
    LivenessTracker.HeartbeatResult heard =
        leader.liveness().recordHeartbeat(leader.admission().withAbsentDisks(h, topology));
    stopped.recordHeartbeat(h.server());

    if (heard.restarted()) {
      dispatcher.restarted(h.server());
    }
    if (!DiskAdmission.isFormatting(h, topology)) {
      heard.commands().stream().filter(topology.lifecycle()::admits).forEach(this::proposeOnce);
    }
    leader.ledger().record(h, topology);
    leader.reports().invalidateVerifications(h.bad());
    h.results().forEach(dispatcher::result);
    dispatcher.failUnlisted(h.server(), h.beat(), h.tasks());
    leader.healing().onHeartbeat(h);
    leader.reports().recordBadBlocks(h.server(), h.bad());
    List<Task> tasks =
        leader.rollback().permitted(dispatcher.take(h.server(), h.freeSlots(), h.beat()));
    return new MasterReply.Orders(
            topology.cluster().cluster(),
            tokenIssuer.keys(),
            tasks,
            leader.liveness().requestDigests(h.server()),
            masters,
            metadata.world().wallMs())
        .withFeatureLevel(topology.level())
        .withStamp(leader.rollback().stamp())
        .withProbes(leader.liveness().probes(h.server(), h.probed()))
        .withHung(leader.liveness().hungDisks(h))
        .withScrubRequest(leader.scrubs().requestFor(h))
        .withRebuilding(leader.scrubs().mustYield(tasks))
        .withHeld(leader.admission().review(h, topology));
  }

  /** Proposes a command unless it was just proposed. Heartbeats repeat it until it is applied. */
  void proposeOnce(LogCommand c) {
    long now = metadata.world().nanoTime();
    synchronized (proposed) {
      proposed.values().removeIf(at -> now - at >= PROPOSAL_DEDUP_NS);
      if (proposed.putIfAbsent(c, now) != null) {
        return;
      }
    }
    var _ = metadata.propose(c).whenComplete((reply, failure) -> metadata.invalidateTopology());
  }
}
