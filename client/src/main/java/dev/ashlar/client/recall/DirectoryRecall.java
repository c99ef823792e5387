package dev.ashlar.client.recall;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.TreeReply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Asks hosts to unmap the unused block devices of volumes that lie in a snapshot of {@code
 * /.volumes} or of the root, so that this snapshot can be removed.
 */
public final class DirectoryRecall {
  private final AshlarFileSystem fs;
  private final long directory;
  private final RecallRequests requests;

  public DirectoryRecall(AshlarFileSystem fs, World world, long directory) {
    this.fs = fs;
    this.directory = directory;
    requests = new RecallRequests(fs, world);
  }

  /**
   * Whether a snapshot is protected only by holds that end with their clients, as those of mappings
   * do.
   */
  public static boolean isOnlyHeldOpen(TreeReply.@Nullable Protection protection) {
    return protection != null
        && protection.lockedUntilMs() == 0
        && !protection.holds().isEmpty()
        && protection.holders().stream()
            .allMatch(holder -> holder.contains("#")); // no user can give that name
  }

  /** Removes a snapshot. If mappings hold it, they first get their time to end. */
  public void removeSnapshot(String name) throws AshlarException {
    TreeReply.Snapshot snapshot = fs.snapshots().get(directory, name);
    try {
      fs.snapshots().delete(snapshot);
    } catch (AshlarException e) {
      if (e.reason() != ErrorReason.SNAPSHOT_HELD) {
        throw e;
      }
      while (isOnlyHeldOpen(fs.snapshots().protections(directory, name).get(name))) {
        requests.request(snapshot.root());
        if (!requests.pause()) {
          break;
        }
      }
      fs.snapshots().delete(snapshot);
    }
  }

  /** Recalls the mappings of these snapshots without waiting. Returns false if they have none. */
  public boolean request(List<String> names) throws AshlarException {
    for (TreeReply.Snapshot snapshot :
        names.isEmpty()
            ? List.<TreeReply.Snapshot>of()
            : fs.snapshots().listWithSafetySnapshots(directory)) {
      if (names.contains(snapshot.name())) {
        requests.request(snapshot.root());
      }
    }
    return requests.hasRecalled();
  }
}
