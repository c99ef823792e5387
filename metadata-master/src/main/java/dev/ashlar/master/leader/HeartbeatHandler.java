package dev.ashlar.master.leader;

import dev.ashlar.master.disks.DiskAdmission;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Release;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import java.util.List;

/**
 * Passes the parts of each chunk server's heartbeat to the leader's services, and collects their
 * orders. Thread-safe.
 */
public record HeartbeatHandler(Leader leader) {
  /** Processes a chunk server's heartbeat and returns its tasks, keys and other instructions. */
  public MasterReply.Orders handle(Heartbeat h) throws AshlarException {
    Leader.Parts parts = leader.parts();
    leader.content().heard(h);
    leader.rollback().inspect(h);
    // Record the clock first, so that it is known by the time that the server counts as present.
    leader.clock().record("chunk server " + h.server(), h.host(), h.clockMs());
    leader.storage().recordServer(h.server(), h.encrypted());
    leader.processes().recordServer(false, h.server(), Release.of(h.release()));
    Topology topology = parts.metadata().topology();
    leader.liveness().topology(topology);
    LivenessTracker.HeartbeatResult heard =
        leader.liveness().recordHeartbeat(leader.admission().withAbsentDisks(h, topology));
    parts.stopped().recordHeartbeat(h.server());

    if (heard.restarted()) {
      parts.dispatcher().restarted(h.server());
    }
    if (!DiskAdmission.isFormatting(h, topology)) {
      heard.commands().stream()
          .filter(command -> admits(topology.lifecycle(), command))
          .forEach(parts.proposals()::proposeOnce);
    }
    leader.ledger().record(h, topology);
    leader.reports().invalidateVerifications(h.bad());
    h.results().forEach(parts.dispatcher()::result);
    parts.dispatcher().failUnlisted(h.server(), h.beat(), h.tasks());
    leader.healing().onHeartbeat(h);
    leader.reports().recordBadBlocks(h.server(), h.bad());
    List<Task> tasks =
        leader.rollback().permitted(parts.dispatcher().take(h.server(), h.freeSlots(), h.beat()));
    return new MasterReply.Orders(
            topology.cluster().cluster(),
            parts.tokenIssuer().keys(),
            tasks,
            leader.liveness().requestDigests(h.server()),
            leader.masterAddresses(),
            parts.metadata().world().wallMs())
        .withFeatureLevel(topology.level())
        .withStamp(leader.rollback().stamp())
        .withProbes(leader.liveness().probes(h.server(), h.probed()))
        .withHung(leader.liveness().hungDisks(h))
        .withScrubRequest(leader.scrubs().requestFor(h))
        .withRebuilding(leader.scrubs().mustYield(tasks))
        .withHeld(leader.admission().review(h, topology));
  }

  /** False for the registration of a removed server or disk that still sends heartbeats. */
  private static boolean admits(Lifecycle lifecycle, LogCommand command) {
    return switch (command) {
      case LogCommand.RegisterServer s -> !lifecycle.serverRemoved(s.server(), s.startedMs());
      case LogCommand.RegisterDisk d -> !lifecycle.removed(d.disk());
      default -> true;
    };
  }
}
