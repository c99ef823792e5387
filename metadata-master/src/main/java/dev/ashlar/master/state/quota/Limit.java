package dev.ashlar.master.state.quota;

import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.TreeReply.Totals;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * One quota, as it applies to one change.
 *
 * @param allowanceBytes by how much this change may exceed it; negative to count extra bytes
 */
record Limit(long directory, QuotaTable.Row quota, long allowanceBytes, long allowanceFiles) {
  /** Bounds the amounts that clients state, so that their sums cannot overflow. */
  static final long MAX_AMOUNT = 1L << 50;

  private static final String DELETE_FILES = "Delete files";

  /** The quotas that apply when the command's sender adds to a directory, nearest first. */
  static List<Limit> on(Changes c, long directory) {
    if (directory == 0 || !QuotaTable.any(c)) {
      return List.of();
    }
    Upload upload = Upload.in(c, directory);
    if (upload != null) {
      return onPart(c, upload);
    }
    List<Limit> limits = new ArrayList<>();
    QuotaTable.above(c, directory).forEach((at, quota) -> limits.add(new Limit(at, quota, 0, 0)));
    Overdrafts.Row overdraft = limits.isEmpty() ? null : Overdrafts.covering(c, directory);
    return overdraft == null
        ? limits
        : limits.stream().map(limit -> limit.overdrawn(c, overdraft)).toList();
  }

  /**
   * The quotas for a part of an S3 upload, which are those of its future object. The part may use
   * the space of the object being replaced. A quota inside the bucket counts only this upload.
   */
  private static List<Limit> onPart(Changes c, Upload upload) {
    Map<Long, QuotaTable.Row> containing = QuotaTable.above(c, upload.directory());
    KeyPath target = upload.target(c);
    Attr object = target.target();
    FileMap map = object == null ? null : c.fileMap(object.inode());
    long replaced = map == null ? 0 : map.totals().bytes();
    Map<Long, QuotaTable.Row> quotas = QuotaTable.above(c, target.deepestDirectory());
    quotas.putAll(containing);
    List<Limit> limits = new ArrayList<>();
    quotas.forEach((at, quota) -> {
      boolean counted = at == upload.bucket() || containing.containsKey(at);
      long allowance = replaced - (counted ? 0 : Upload.bytesBelow(c, upload.directory()));
      limits.add(new Limit(at, quota, allowance, containing.containsKey(at) ? 0 : MAX_AMOUNT));
    });
    return limits;
  }

  private Limit overdrawn(Changes c, Overdrafts.Row overdraft) {
    boolean capped = c.caller() != null && c.lacksRole(IdentityRole.ADMIN);
    return new Limit(
        directory,
        quota,
        Math.min(overdraft.bytes(), capped ? quota.maxBytes() : MAX_AMOUNT),
        Math.min(
            overdraft.files(),
            capped
                ? Math.min(quota.maxFiles(), MAX_AMOUNT) + 1
                : MAX_AMOUNT)); // a transfer needs a directory
  }

  /** Whether this many more bytes would exceed the quota. */
  boolean isReachedBy(Changes c, long bytes) {
    QuotaUse use = QuotaUse.of(c, directory);
    return exceeds(use.total().allocatedBytes() + use.replacingBytes(), bytes, quota.maxBytes());
  }

  Limit allowing(long bytes) {
    return new Limit(directory, quota, allowanceBytes + bytes, allowanceFiles);
  }

  /**
   * Refuses unless each limit admits its amount, and then reserves it for the rest of the command.
   */
  static void require(Changes c, List<Limit> limits, Function<Limit, Totals> added) {
    limits.forEach(limit -> limit.check(c, added.apply(limit)));
    limits.forEach(limit -> c.reserved().merge(limit.directory, added.apply(limit), Totals::plus));
  }

  private void check(Changes c, Totals added) {
    QuotaUse use = QuotaUse.of(c, directory);
    Totals used = use.total().plus(c.reserved().getOrDefault(directory, Totals.NONE));
    if (exceeds(used.allocatedBytes() - allowanceBytes, added.allocatedBytes(), quota.maxBytes())) {
      long bytes = used.allocatedBytes() - Math.min(0, allowanceBytes);
      throw exceeded(
          c,
          cannotTake(bytes, quota.maxBytes(), "bytes", added.allocatedBytes())
              + holders(
                  bytes,
                  use.pending().unnamedBytes(),
                  use.pending().uploadBytes() - Math.min(0, allowanceBytes))
              + oldVersions(c));
    }
    if (exceeds(used.inodes() - allowanceFiles, added.inodes(), quota.maxFiles())) {
      throw exceeded(
          c,
          cannotTake(used.inodes(), quota.maxFiles(), "files and directories", added.inodes())
              + DELETE_FILES);
    }
  }

  /** Caps pending overwrites at the tree's size or quota, since their claims cannot be verified. */
  void requireReplacing(Changes c, long added) {
    QuotaUse use = QuotaUse.of(c, directory);
    long replaceable = Math.max(quota.maxBytes(), use.total().allocatedBytes());
    if (quota.maxBytes() != 0
        && exceeds(use.replacingBytes() - Math.max(0, allowanceBytes), added, replaceable)) {
      throw exceeded(
          c,
          " is limited to "
              + quota.maxBytes()
              + " bytes, and writes of "
              + (use.replacingBytes() + added)
              + " bytes are in progress. Write less at a time");
    }
  }

  private static boolean exceeds(long used, long added, long limit) {
    return limit != 0 && added > 0 && added + Math.min(used, 0) > limit - Math.max(used, 0);
  }

  private static String cannotTake(long used, long limit, String unit, long added) {
    return " has "
        + used
        + " of its "
        + limit
        + " "
        + unit
        + ", and cannot take "
        + added
        + " more. ";
  }

  /** Breaks the used bytes down by kind for an error message, with advice on freeing them. */
  private static String holders(long used, long unnamed, long uploads) {
    if (unnamed == 0 && uploads == 0) {
      return DELETE_FILES;
    }
    return "Files hold "
        + (used - unnamed - uploads)
        + " bytes"
        + (unnamed == 0 ? "" : "; writes in progress and open files without a name hold " + unnamed)
        + (uploads == 0 ? "" : "; unfinished S3 uploads hold " + uploads)
        + ". "
        + DELETE_FILES
        + (unnamed == 0 ? "" : ", end the programs that have such files open")
        + (uploads == 0 ? "" : ", abort uploads");
  }

  private String oldVersions(Changes c) {
    long bytes = c.level() < OldLevel.TENANT_GUARDS ? 0 : QuotaUse.oldVersionBytes(c, directory);
    return bytes == 0 ? "" : ", delete old S3 versions (they hold " + bytes + " bytes)";
  }

  private Refusal exceeded(Changes c, String problem) {
    return new Refusal(
        ErrorCode.NO_SPACE,
        ErrorReason.QUOTA_EXCEEDED,
        "",
        ErrorReply.QUOTA_EXCEEDED
            + ": "
            + Inodes.path(c, directory)
            + problem
            + ", or raise the limit with 'ashlar quota set'");
  }
}
