package dev.ashlar.master.leader.content;

import dev.ashlar.master.leader.lease.ReadPins;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.ContentLogCommand;
import dev.ashlar.master.state.LogCommand;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.FeatureLevel;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Proposes the background work on extent maps: migration of level-1 rows, the first count of usage,
 * and reclamation of unpinned extents. Runs on the duty thread.
 */
public final class ContentMaintenance {
  private static final Logger LOG = LoggerFactory.getLogger(ContentMaintenance.class);
  private static final int MIGRATION_ROWS = 500;
  private static final int MIGRATION_STEPS = 20;

  private final Metadata metadata;
  private final ReclaimPlanner planner;
  private CompletableFuture<?> running = CompletableFuture.completedFuture(null);
  private boolean migrating;

  public ContentMaintenance(Metadata metadata, ReadPins pins) {
    this.metadata = metadata;
    planner = new ReclaimPlanner(pins);
  }

  public void run(boolean mayReclaim) {
    if (!running.isDone()) {
      return;
    }
    List<LogCommand> commands = new ArrayList<>();
    if (mayReclaim) {
      commands.addAll(metadata.read(planner::plan));
    }
    if (metadata.level() >= FeatureLevel.EXTENTS) {
      int steps = metadata.read(t -> t.unmigratedChunks(MIGRATION_STEPS));
      commands.addAll(Collections.nCopies(steps, new ContentLogCommand.Migrate(MIGRATION_ROWS)));
      if (migrating != (steps > 0)) {
        migrating = !migrating;
        LOG.info(
            "Migration of file metadata to extents {}", migrating ? "is running" : "has finished");
      }
    }
    if (mayReclaim && !migrating && metadata.level() >= FeatureLevel.QUOTAS) {
      long cursor = metadata.read(UsageLedger::cursor);
      int steps = cursor == UsageLedger.COUNTED ? 0 : cursor == 0 ? 1 : MIGRATION_STEPS;
      commands.addAll(Collections.nCopies(steps, new ContentLogCommand.CountUsage()));
    }
    // One command at a time, so that client commands never wait behind the whole list.
    running = CompletableFuture.completedFuture(null);
    for (LogCommand command : commands) {
      running = running.thenCompose(_ -> metadata.propose(command));
    }
  }
}
