package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Remembers how long the files of the volumes' directory are in the snapshots of that directory and
 * of the root. A length is 0 if no snapshot has the file. For one thread.
 */
public final class FrozenLengths {
  private final AshlarFileSystem fs;
  private final long directory;
  private final Map<Long, Long> newest = new HashMap<>();
  private final Map<Long, Long> oldest = new HashMap<>();

  public FrozenLengths(VolumeDirectory directory) {
    fs = directory.fs();
    this.directory = directory.inode();
  }

  public long newest(long inode) throws AshlarException {
    Long length = newest.get(inode);
    if (length == null) {
      length = fs.snapshots().newestFrozen(inode).map(Attr::size).orElse(0L);
      newest.put(inode, length);
    }
    return length;
  }

  public long oldest(long inode) throws AshlarException {
    Long length = oldest.get(inode);
    if (length == null) {
      length = newest(inode) == 0 ? 0 : findOldest(inode);
      oldest.put(inode, length);
    }
    return length;
  }

  /** Bisects the snapshots, because a file is in all that were taken after its creation. */
  private long findOldest(long inode) throws AshlarException {
    List<TreeReply.Snapshot> snapshots =
        new ArrayList<>(fs.snapshots().listWithSafetySnapshots(Attr.ROOT));
    snapshots.addAll(fs.snapshots().listWithSafetySnapshots(directory));
    snapshots.sort(Comparator.comparingLong(TreeReply.Snapshot::id));
    long length = 0;
    for (int low = 0, high = snapshots.size(); low < high; ) {
      int middle = (low + high) >>> 1;
      long frozen = SnapshotIds.of(SnapshotIds.slot(snapshots.get(middle).root()), inode);
      Attr file = Calls.orNull(() -> fs.getattr(frozen), ErrorCode.NOT_FOUND);
      if (file == null) {
        low = middle + 1;
      } else {
        length = file.size();
        high = middle;
      }
    }
    return length;
  }

  public void forget() {
    newest.clear();
    oldest.clear();
  }
}
