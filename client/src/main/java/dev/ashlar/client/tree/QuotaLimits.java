package dev.ashlar.client.tree;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.Optional;

/** Checks that the total result of a command fits a quota. The masters check only each step. */
public final class QuotaLimits {
  private QuotaLimits() {}

  /** The quota usage of an object, excluding its children. */
  public static Totals charge(AshlarFileSystem fs, Attr object) throws AshlarException {
    boolean hasData = object.type() == FileType.FILE && object.size() > 0;
    return new Totals(0, hasData ? fs.allocatedBytes(object.inode()) : 0, 0, 1);
  }

  /**
   * Fails with NO_SPACE if an amount grows a tree beyond its quota.
   *
   * @param usedBytes the usage before the addition
   */
  public static void requireRoom(TreeReply.Quota quota, long usedBytes, Totals added)
      throws AshlarException {
    requireFit(
        quota,
        added.allocatedBytes() > 0 ? usedBytes + added.allocatedBytes() : 0,
        added.inodes() > 0 ? quota.used().inodes() + added.inodes() : 0);
  }

  /** Fails with NO_SPACE if either total exceeds a quota. */
  public static void requireFit(TreeReply.Quota quota, long bytes, long files)
      throws AshlarException {
    requireFit(quota, bytes, quota.maxBytes(), "bytes");
    requireFit(quota, files, quota.maxFiles(), "files and directories");
  }

  private static void requireFit(TreeReply.Quota quota, long total, long limit, String unit)
      throws AshlarException {
    if (limit != 0 && total > limit) {
      throw new ErrorReply(
              ErrorCode.NO_SPACE,
              ErrorReply.QUOTA_EXCEEDED
                  + ": "
                  + quota.path()
                  + " would have "
                  + total
                  + " "
                  + unit
                  + ", but its limit is "
                  + limit
                  + ". Raise the limit with 'ashlar quota set'",
              ErrorReason.QUOTA_EXCEEDED,
              "")
          .exception();
    }
  }

  /** The quota that is set on a directory itself. */
  public static Optional<TreeReply.Quota> own(AshlarFileSystem fs, long directory)
      throws AshlarException {
    return fs.quotas().usage(directory, false).quotas().stream()
        .filter(quota -> quota.directory() == directory)
        .findFirst();
  }
}
