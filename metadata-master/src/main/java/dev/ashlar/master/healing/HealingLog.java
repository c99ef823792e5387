package dev.ashlar.master.healing;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.protocol.Plural;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs one line when a rebuild, a stall, a loss or a period of moves begins or ends. Used by the
 * duty thread only.
 */
public final class HealingLog {
  private static final Logger LOG = LoggerFactory.getLogger(HealingLog.class);

  /** Work counts as finished after this much idle time, so that short gaps do not fill the log. */
  private static final long IDLE_NS = 2_000_000_000L;

  private final Consumer<String> history;
  private final Set<Long> announcedDisks = new HashSet<>();
  private final Activity rebuild = new Activity("Rebuild");
  private final Activity moves = new Activity("Data movement");
  private List<Stall.Reason> loggedStalls = List.of();
  private long loggedLostChunks;
  private boolean loggedUnavailable;

  /**
   * @param history gets the lines about rebuilds and moves
   */
  public HealingLog(Consumer<String> history) {
    this.history = history;
  }

  private void announce(String line) {
    LOG.info("{}", line);
    history.accept(line);
  }

  /**
   * @param rebuiltBlocks blocks that this leader has rebuilt so far
   * @param movedBlocks blocks that it has moved for drains and rebalancing
   */
  public void update(
      HealingPlanner.Plan plan,
      List<Stall> stalls,
      Topology topology,
      ClusterView view,
      long rebuiltBlocks,
      long movedBlocks,
      long nowNs) {
    announceDisks(plan, topology, view);
    announceLoss(plan);
    rebuild.update(
        plan.settled() || !plan.tasks().isEmpty(),
        plan.totals().pendingBlocks(),
        rebuiltBlocks,
        nowNs);
    moves.update(true, plan.movement().pendingBlocks(), movedBlocks, nowNs);
    stalls.stream()
        .filter(s -> !loggedStalls.contains(s.reason()))
        .forEach(s -> LOG.warn("{}. {}", s.message(), s.remedy()));
    loggedStalls = stalls.stream().map(Stall::reason).toList();
  }

  private void announceDisks(HealingPlanner.Plan plan, Topology topology, ClusterView view) {
    announcedDisks.removeIf(
        d -> view.disk(d).health().readable() || !topology.disks().containsKey(d));
    for (LogCommand command : plan.commands()) {
      LOG.debug("Proposing {}", command);
      if (command instanceof LogCommand.StartReplacement start) {
        long disk =
            Objects.requireNonNull(topology.groups().get(start.group())).members()[start.index()];
        Health health = view.disk(disk).health();
        boolean absent =
            health == Health.LOST || !health.readable() && !topology.inMaintenance(disk);
        if (absent && announcedDisks.add(disk)) {
          announce(
              "Disk %s %s: rebuilding %s blocks"
                  .formatted(
                      topology.diskName(disk),
                      health == Health.LOST ? "failed" : "is unavailable",
                      topology.blocksByDisk().get(disk)));
        }
      }
    }
  }

  private void announceLoss(HealingPlanner.Plan plan) {
    HealingPlanner.Totals totals = plan.totals();
    if (totals.lost() > loggedLostChunks) {
      LOG.error(
          "Data loss: {} of {} chunks have too few blocks left. Keep the failed disks; 'ashlar fsck' lists the affected files",
          totals.lost(),
          totals.chunks());
      loggedLostChunks = totals.lost();
    } else if (totals.lost() == 0 && loggedLostChunks > 0) {
      LOG.info("All lost chunks have been recovered or deleted");
      loggedLostChunks = 0;
    }
    if (plan.settled() && totals.away() > 0 && !loggedUnavailable) {
      LOG.error(
          "Data unavailable: {} of {} chunks cannot be read until servers return",
          totals.away(),
          totals.chunks());
      loggedUnavailable = true;
    } else if (totals.away() + totals.lost() == 0 && loggedUnavailable) {
      LOG.info("All chunks are readable again");
      loggedUnavailable = false;
    }
  }

  private final class Activity {
    private final String name;
    private boolean active;
    private long startNs;
    private long lastBusyNs;
    private long doneBefore;

    Activity(String name) {
      this.name = name;
    }

    void update(boolean mayStart, long pending, long done, long nowNs) {
      if (pending > 0) {
        lastBusyNs = nowNs;
        if (!active && mayStart) {
          active = true;
          startNs = nowNs;
          announce("%s started: %s pending".formatted(name, Plural.of(pending, "block")));
        }
      } else if (active && nowNs - lastBusyNs >= IDLE_NS) {
        announce(
            "%s finished: %s written in %s s"
                .formatted(
                    name,
                    Plural.of(done - doneBefore, "block"),
                    Math.ceilDiv(lastBusyNs - startNs, 1_000_000_000L)));
        active = false;
        doneBefore = done;
      }
    }
  }
}
