package dev.ashlar.client.recall;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Asks hosts to unmap the unused block devices of volumes that lie in a snapshot of {@code
 * /.volumes} or of the root, so that this snapshot can be removed.
 *
 * <p>A {@linkplain RecallRequests request} is an extended attribute, and a file in a snapshot
 * cannot take one. So the request goes to the live directory, and lists the slots of the snapshots
 * after its token. It is withdrawn afterwards, because a replicated copy with that attribute would
 * count as changed.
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
   * do. Only the masters give a holder a name with '#'.
   */
  public static boolean isOnlyHeldOpen(TreeReply.@Nullable Protection protection) {
    return protection != null
        && protection.lockedUntilMs() == 0
        && !protection.holds().isEmpty()
        && protection.holders().stream().allMatch(holder -> holder.contains("#"));
  }

  /** The live directory whose snapshot of this name contains a frozen log. */
  public static long directoryOf(AshlarFileSystem fs, String snapshot, long log)
      throws AshlarException {
    long root = find(fs, String.join("/", VolumeFiles.DIRECTORY, SnapshotIds.DIRECTORY, snapshot));
    return SnapshotIds.slot(root) == SnapshotIds.slot(log) ? SnapshotIds.inode(root) : Attr.ROOT;
  }

  /** The present request for the mappings of a frozen log, or an empty text. */
  public static String latest(AshlarFileSystem fs, long directory, long log)
      throws AshlarException {
    String request =
        Calls.orElse(
            () -> RecallRequests.latest(fs, directory),
            "",
            ErrorCode.NOT_FOUND,
            ErrorCode.PERMISSION);
    return request.contains(mention(log)) ? request : "";
  }

  private static String mention(long frozen) {
    return " [" + SnapshotIds.slot(frozen) + "]";
  }

  /** Returns 0 if the path leads nowhere for these credentials. */
  private static long find(AshlarFileSystem fs, String path) throws AshlarException {
    return Calls.orElse(
        () -> fs.resolve(path).attr().inode(),
        0L,
        ErrorCode.NOT_FOUND,
        ErrorCode.NOT_DIRECTORY,
        ErrorCode.PERMISSION);
  }

  /** Removes a snapshot. If mappings may hold it, they first get their time to end. */
  public void removeSnapshot(String name) throws AshlarException {
    TreeReply.Snapshot snapshot = fs.snapshots().get(directory, name);
    try {
      fs.snapshots().delete(snapshot);
    } catch (AshlarException e) {
      if (!AshlarException.hasReason(e, ErrorReason.SNAPSHOT_HELD) || !mayHaveVolumes()) {
        throw e;
      }
      awaitRelease(name);
      fs.snapshots().delete(snapshot);
    }
  }

  private void awaitRelease(String name) throws AshlarException {
    String slots = slotsWithVolumes(List.of(name));
    try {
      while (!slots.isEmpty()
          && isOnlyHeldOpen(fs.snapshots().protections(directory, name).get(name))) {
        requests.request(directory, slots);
        if (!requests.pause()) {
          break;
        }
      }
    } finally {
      withdraw();
    }
  }

  /**
   * Replaces the request by one for these snapshots, without waiting. Returns false, and withdraws
   * the request, if none of them has volumes.
   */
  public boolean request(List<String> names) throws AshlarException {
    if (!mayHaveVolumes()) {
      return false;
    }
    String slots = names.isEmpty() ? "" : slotsWithVolumes(names);
    if (slots.isEmpty()) {
      withdraw();
    } else {
      requests.request(directory, slots);
    }
    return !slots.isEmpty();
  }

  private boolean mayHaveVolumes() throws AshlarException {
    return directory == Attr.ROOT || directory == find(fs, VolumeFiles.DIRECTORY);
  }

  private String slotsWithVolumes(List<String> names) throws AshlarException {
    StringBuilder slots = new StringBuilder();
    for (TreeReply.Snapshot snapshot : fs.snapshots().listWithSafetySnapshots(directory)) {
      String path = "/" + SnapshotIds.DIRECTORY + "/" + snapshot.name() + VolumeFiles.DIRECTORY;
      if (names.contains(snapshot.name()) && (directory != Attr.ROOT || find(fs, path) != 0)) {
        slots.append(mention(snapshot.root()));
      }
    }
    return slots.toString();
  }

  private void withdraw() throws AshlarException {
    if (!RecallRequests.latest(fs, directory).isEmpty()) {
      Calls.attempt(
          () -> fs.removexattr(directory, RecallRequests.ATTRIBUTE),
          ErrorCode.NO_ATTRIBUTE,
          ErrorCode.PERMISSION);
    }
  }
}
