package dev.ashlar.files;

import dev.ashlar.protocol.message.TreeReply;
import java.util.OptionalLong;

/** The limits of a directory tree, and its usage at one moment. Immutable. */
public final class Quota {
  private final TreeReply.Quota quota;

  Quota(TreeReply.Quota quota) {
    this.quota = quota;
  }

  /** The absolute path of the directory on which the quota is set. */
  public String directory() {
    return quota.path();
  }

  /** The limit of {@link #usedBytes}, if there is one. */
  public OptionalLong maxBytes() {
    return limit(quota.maxBytes());
  }

  /** The limit of {@link #usedFiles}, if there is one. */
  public OptionalLong maxFiles() {
    return limit(quota.maxFiles());
  }

  private static OptionalLong limit(long amount) {
    return amount == 0 ? OptionalLong.empty() : OptionalLong.of(amount);
  }

  /**
   * The data in the tree and in writes that are under way, without holes, redundancy and snapshots.
   * A clone counts in full.
   */
  public long usedBytes() {
    return quota.used().allocatedBytes();
  }

  /** The number of files, directories and symbolic links below the directory. */
  public long usedFiles() {
    return quota.used().inodes();
  }

  /** Returns the directory and its usage, for people to read. */
  @Override
  public String toString() {
    return directory() + " (" + usedBytes() + " bytes, " + usedFiles() + " files)";
  }
}
