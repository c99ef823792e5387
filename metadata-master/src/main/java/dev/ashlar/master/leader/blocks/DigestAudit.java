package dev.ashlar.master.leader.blocks;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.DigestRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.ErrorReply;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recomputes each placement group's digests (checksums of its block lists) from its chunk rows:
 * once if they are missing, then weekly, so that an error does not persist. The disks list a group
 * after its audit, so all groups are due at the same time, and wake a disk only once. Progress and
 * age are replicated, so a failover neither repeats nor postpones the work. Runs on the duty
 * thread.
 */
public final class DigestAudit {
  static final long PERIOD_NS = TimeUnit.DAYS.toNanos(7);

  private static final Logger LOG = LoggerFactory.getLogger(DigestAudit.class);
  private static final int ROWS_PER_COMMAND = 2_000;
  private static final int GROUPS_PER_RUN = 16;

  private final Metadata metadata;
  private CompletableFuture<?> running = CompletableFuture.completedFuture(null);
  private long nextGroup;

  public DigestAudit(Metadata metadata) {
    this.metadata = metadata;
  }

  /** Examines the next few groups and proposes at most one command. */
  public void run(Topology topology) {
    if (!running.isDone()) {
      return;
    }
    int examined = 0;
    for (long group : topology.groups().tailMap(nextGroup).keySet()) {
      nextGroup = group;
      if (examined++ == GROUPS_PER_RUN) {
        return;
      }
      if (metadata.read(t -> isDue(t, group))) {
        compute(group);
        return;
      }
    }
    nextGroup = 0;
  }

  private static boolean isDue(Tables t, long group) {
    DigestRow row = DigestRow.read(t, group);
    return row == null
        || row.partial() != null
        || t.cluster().timeNs() / PERIOD_NS != row.computedNs() / PERIOD_NS;
  }

  private void compute(long group) {
    running =
        metadata
            .propose(new LogCommand.ComputeDigests(group, ROWS_PER_COMMAND))
            .thenAccept(reply -> {
              if (reply instanceof ErrorReply error) {
                LOG.warn("Audit of placement group {}: {}", group, error.detail());
              }
            });
  }
}
