package dev.ashlar.master.leader;

import dev.ashlar.master.alert.AcknowledgementExpiry;
import dev.ashlar.master.config.Timing;
import dev.ashlar.master.health.ClusterEventLog;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.AlertCommand;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.message.ClusterStatus;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the cluster during one leader's term, and writes each change of its servers, disks and
 * health to the log and to the history of events. For the duty thread.
 */
final class HealthMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(HealthMonitor.class);
  private static final long EVALUATION_INTERVAL_NS = Duration.ofSeconds(10).toNanos();

  private final Metadata metadata;
  private final LivenessTracker liveness;
  private final HeartbeatWarmUp warmUp;
  private final HealthEvaluator health;
  private final long suspectAfterMs;
  private final ClusterEventLog events;
  private final EventService history;
  private final AcknowledgementExpiry expiry = new AcknowledgementExpiry();
  private long evaluatedNs;

  HealthMonitor(
      Metadata metadata,
      LivenessTracker liveness,
      HeartbeatWarmUp warmUp,
      HealthEvaluator health,
      Timing timing,
      EventService history) {
    this.metadata = metadata;
    this.liveness = liveness;
    this.warmUp = warmUp;
    this.health = health;
    this.history = history;
    suspectAfterMs = timing.suspectAfter().toMillis();
    evaluatedNs = metadata.world().nanoTime();
    events =
        new ClusterEventLog(
            metadata.topology(), (level, line) -> LOG.atLevel(level).log(line), history::note);
  }

  /** Records the changes since the last run. Runs before the other duties. */
  void run(Topology topology) {
    observeHardware(topology);
    long now = metadata.world().nanoTime();
    if (now - evaluatedNs >= EVALUATION_INTERVAL_NS) {
      evaluatedNs = now;
      HealthEvaluator.Evaluation evaluation = health.evaluate();
      events.observeHealth(evaluation.report());
      history.observe(evaluation.problems(), evaluation.situation(metadata.world().wallMs()));
      for (Acknowledgement ended :
          expiry.expired(evaluation.acknowledgements(), evaluation.all(), now)) {
        history.note("The acknowledgement of " + ended.code() + " has ended with its warning");
        var _ = metadata.propose(new AlertCommand.Acknowledge(ended, true));
      }
    } else {
      health.continueSearch(topology);
    }
    history.flush();
  }

  private void observeHardware(Topology topology) {
    // A server that has not yet reported to a new leader is suspect, but has not left.
    List<ClusterStatus.Server> known =
        ClusterStatusBuilder.servers(topology, liveness).stream()
            .filter(
                server -> !server.state().equals("suspect") || server.silentMs() >= suspectAfterMs)
            .toList();
    warmUp.observe(known.size() == topology.servers().size());
    // A read-only disk has no free space, but is not full.
    events.observe(
        topology,
        known,
        ClusterStatusBuilder.disks(topology, liveness).stream()
            .filter(disk -> liveness.ailment(disk.id()) != Ailment.READ_ONLY)
            .toList());
  }
}
