package dev.ashlar.master.state.bucket;

import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;

/**
 * The position of an inode within the innermost versioned S3 bucket that contains it. It tells a
 * current object from an old version.
 *
 * @param names lead from the bucket to the inode
 */
public record VersionPlace(long bucket, List<String> names) {
  public static Optional<VersionPlace> find(Tables t, long inode) {
    Deque<String> names = new ArrayDeque<>();
    for (InodeRow at = t.inode(inode); at != null && at.parent() != 0; at = t.inode(at.parent())) {
      Inodes.requireDepth(t, names.size());
      t.reads().count(3);
      names.addFirst(at.name());
      if (BucketTable.of(t, at.parent()).isVersioned()) {
        return Optional.of(new VersionPlace(at.parent(), List.copyOf(names)));
      }
    }
    return Optional.empty();
  }

  /** Whether it is the directory with the old versions, or lies in it. */
  public boolean isArchived() {
    return names.getFirst().equals(ObjectVersion.DIRECTORY);
  }

  /** The key of a file that is a version. */
  public List<String> key() {
    return isArchived() ? names.subList(1, Math.max(1, names.size() - 1)) : names;
  }
}
