package dev.ashlar.master.leader;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.log.LogCommand;
import java.util.HashMap;
import java.util.Map;

/** Proposes the commands that each heartbeat asks for again. Thread-safe. */
final class RepeatedProposals {
  /** Identical proposals within this interval are suppressed. */
  private static final long PROPOSAL_DEDUP_NS = 3_000_000_000L;

  private final Map<LogCommand, Long> proposed = new HashMap<>();
  private final Metadata metadata;

  RepeatedProposals(Metadata metadata) {
    this.metadata = metadata;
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
