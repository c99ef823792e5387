package dev.ashlar.master.leader.content;

import dev.ashlar.master.leader.lease.ReadPins;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.log.LogCommand;
import java.util.concurrent.CompletableFuture;

/** Proposes the reclamation of unpinned extents. Runs on the duty thread. */
public final class ContentMaintenance {
  private final Metadata metadata;
  private final ReclaimPlanner planner;
  private CompletableFuture<?> running = CompletableFuture.completedFuture(null);

  public ContentMaintenance(Metadata metadata, ReadPins pins) {
    this.metadata = metadata;
    planner = new ReclaimPlanner(pins);
  }

  public void run() {
    if (!running.isDone()) {
      return;
    }
    // One command at a time, so that client commands never wait behind the whole list.
    running = CompletableFuture.completedFuture(null);
    for (LogCommand command : metadata.read(planner::plan)) {
      running = running.thenCompose(_ -> metadata.propose(command));
    }
  }
}
