package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.BucketView;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Tells which base paths of a restore lie in buckets that have versioning now. A restore only adds
 * to their history. For one thread.
 */
final class BucketPaths {
  private static final int MAX_CACHED = 4_096;

  private final AshlarFileSystem fs;
  private final BasePaths base;
  private final boolean topIsInside;
  private final Map<String, Boolean> versioned = new HashMap<>();

  /** The directories at and above the buckets whose old versions have been seen. */
  private final Set<String> withHistory = new HashSet<>();

  /**
   * @param top the present state of the directory, live or in a snapshot
   */
  BucketPaths(AshlarFileSystem fs, long top) throws AshlarException {
    this.fs = fs;
    base = new BasePaths(fs, top);
    boolean inside = false;
    for (long at = SnapshotIds.inode(top); !inside && at != Attr.ROOT; ) {
      long below = at;
      at = Calls.orElse(() -> fs.lookup(below, "..").inode(), Attr.ROOT, ErrorCode.PERMISSION);
      inside = at != Attr.ROOT && isBucket(at);
    }
    topIsInside = inside;
  }

  private boolean isBucket(long directory) throws AshlarException {
    return new BucketView(fs).isVersioned(directory);
  }

  private boolean isBucket(String path) throws AshlarException {
    Boolean known = versioned.get(path);
    if (known == null) {
      known = isBucket(base.directory(path));
      if (versioned.size() == MAX_CACHED) {
        versioned.clear();
      }
      versioned.put(path, known);
    }
    return known;
  }

  boolean hasSettings(long directory) throws AshlarException {
    return Calls.orElse(
        () ->
            fs.listxattrs(directory).stream().anyMatch(BucketXattrs.SETTINGS::contains)
                || fs.objects("/").versions().lifecycle(directory).rules().length > 0,
        false,
        ErrorCode.PERMISSION,
        ErrorCode.NOT_FOUND);
  }

  boolean isInBucket(String path) throws AshlarException {
    for (String at = path; !topIsInside && !at.equals("/"); ) {
      at = Paths.parent(at);
      if (isBucket(at)) {
        return true;
      }
    }
    return topIsInside;
  }

  /** Whether the files of a directory are objects with versions. */
  boolean holdsVersions(String directory) throws AshlarException {
    return isInBucket(directory) || isBucket(directory);
  }

  /** Whether a path is the directory with the old versions of a bucket, or leads into it. */
  boolean isArchived(String path) throws AshlarException {
    int archive = (path + "/").lastIndexOf("/" + ObjectVersion.DIRECTORY + "/");
    String bucket = archive <= 0 ? "/" : path.substring(0, archive);
    if (archive < 0 || !isBucket(bucket)) {
      return false;
    }
    while (withHistory.add(bucket)) {
      bucket = Paths.parent(bucket);
    }
    return true;
  }

  /** Whether {@link #isArchived} has found old versions below a directory. */
  boolean hasHistoryBelow(String directory) {
    return withHistory.contains(directory);
  }
}
