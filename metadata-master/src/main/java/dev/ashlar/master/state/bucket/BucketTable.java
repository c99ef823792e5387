package dev.ashlar.master.state.bucket;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.BucketSettings.Versioning;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The settings of buckets. Versioning is an extended attribute, so snapshots and streams have it.
 * Object lock is a row for the bucket and for each directory above it, none of which can be
 * renamed.
 */
public final class BucketTable {

  private static final byte[] ENABLED = "Enabled".getBytes(US_ASCII);
  private static final byte[] SUSPENDED = "Suspended".getBytes(US_ASCII);
  private static final int MAX_DEPTH = 64;
  private static final long MAX_DEFAULT_MS = TimeUnit.DAYS.toMillis(36_525);

  /** The value of LOCK_BUCKETS. Unless a key with limits has set it, it has no last field. */
  private record Row(ObjectLock.Mode mode, int days, int years, boolean limited) {}

  private BucketTable() {}

  public static BucketSettings of(Tables t, long bucket) {
    if (t.level() < OldLevel.OBJECT_VERSIONS) {
      return BucketSettings.NONE;
    }
    DefaultRetention lock = lock(t, bucket);
    byte[] stored =
        lock == null ? t.bytes(Inodes.xattrKey(bucket, BucketXattrs.VERSIONING)) : ENABLED;
    return stored == null
        ? BucketSettings.NONE
        : new BucketSettings(
            Arrays.equals(stored, SUSPENDED) ? Versioning.SUSPENDED : Versioning.ENABLED, lock);
  }

  private static @Nullable DefaultRetention lock(Tables t, long bucket) {
    return t.get(DefaultRetention.class, Table.LOCK_BUCKETS.key(bucket, bucket));
  }

  /** Whether a key with limits has set the default retention. */
  public static boolean isLimited(Tables t, long bucket) {
    Row row = t.get(Row.class, Table.LOCK_BUCKETS.key(bucket, bucket));
    return row != null && row.limited;
  }

  /** Whether a directory is, or contains, a bucket with object lock. */
  public static boolean hasLockBelow(Tables t, long directory) {
    return !t.keys(Table.LOCK_BUCKETS.key(directory), 1).isEmpty();
  }

  /** Whether a directory is, or is inside, a bucket with object lock. */
  static boolean hasLockAbove(Tables t, long directory) {
    return hasLockBelow(t, Attr.ROOT)
        && ancestors(t, directory).stream().anyMatch(at -> lock(t, at) != null);
  }

  private static List<Long> ancestors(Tables t, long directory) {
    List<Long> all = new ArrayList<>();
    for (long at = directory; at != 0; at = Inodes.existing(t, at).parent()) {
      Inodes.requireDepth(t, all.size());
      all.add(at);
    }
    return all;
  }

  public static void setVersioning(Changes c, ObjectCommand.SetVersioning m) {
    InodeRow row = Inodes.directory(c, m.bucket());
    BucketSettings old = of(c, m.bucket());
    if (old.lock() != null && !m.enabled()) {
      throw new Refusal(
          ErrorCode.CONFLICT, "Versioning cannot be suspended in a bucket with object lock");
    }
    if (!old.isVersioned()
        && !c.keys(Table.ENTRIES.key(m.bucket(), ObjectVersion.RESERVED), 1).isEmpty()) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          "Versioning reserves the names that start with "
              + ObjectVersion.RESERVED
              + ": rename those in "
              + Inodes.path(c, m.bucket())
              + " first");
    }
    c.put(Inodes.xattrKey(m.bucket(), BucketXattrs.VERSIONING), m.enabled() ? ENABLED : SUSPENDED);
    c.putAttr(row, Attrs.links(row.attr(), row.attr().links(), c.nowNs()));
  }

  public static void setLock(Changes c, ObjectCommand.SetBucketLock m, boolean limited) {
    var _ = Inodes.directory(c, m.bucket());
    DefaultRetention retention = m.retention();
    if (retention.mode() != ObjectLock.Mode.NONE
        && (retention.termMs() <= 0 || retention.termMs() > MAX_DEFAULT_MS)) {
      throw new Refusal(ErrorCode.INVALID, "The default retention must be 1 day to 100 years");
    }
    BucketSettings old = of(c, m.bucket());
    if (old.versioning() != Versioning.ENABLED) {
      throw new Refusal(ErrorCode.CONFLICT, "Object lock needs versioning: enable that first");
    }
    List<Long> ancestors = ancestors(c, m.bucket());
    if (ancestors.size() > MAX_DEPTH
        || (old.lock() == null && (hasLockAbove(c, m.bucket()) || hasLockBelow(c, m.bucket())))) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          "A bucket with object lock cannot be inside or around another, or more than "
              + MAX_DEPTH
              + " directories deep");
    }
    Record row =
        limited ? new Row(retention.mode(), retention.days(), retention.years(), true) : retention;
    ancestors.forEach(at -> c.put(Table.LOCK_BUCKETS.key(at, m.bucket()), row));
  }

  public static ObjectReply.LockBuckets withLock(Tables t, ObjectRequest.ListLockBuckets m) {
    byte[] from = Keys.next(Table.LOCK_BUCKETS.key(m.directory(), m.after()));
    return new ObjectReply.LockBuckets(
        t
            .page(
                DefaultRetention.class,
                Table.LOCK_BUCKETS.key(m.directory()),
                from,
                ObjectRequest.MAX_ITEMS)
            .stream()
            .map(found -> {
              long bucket = Keys.number(found.key(), 1);
              return new ObjectReply.LockBucket(bucket, found.row(), isLimited(t, bucket));
            })
            .toList());
  }

  /** Call before a directory is deleted. */
  public static void removed(Changes c, long directory) {
    if (c.bytes(Table.LIFECYCLES.key(directory)) != null) {
      c.delete(Table.LIFECYCLES.key(directory));
    }
    if (lock(c, directory) != null) {
      ancestors(c, directory).forEach(at -> c.delete(Table.LOCK_BUCKETS.key(at, directory)));
    }
  }

  /** Whether a directory is in or above a bucket with object lock. */
  public static boolean mayHaveLocks(Tables t, long directory) {
    return hasLockBelow(t, directory) || hasLockAbove(t, directory);
  }

  /** Refuses a rename that would change the keys or the bucket of locked objects. */
  public static void requireMovable(Tables t, long directory) {
    if (mayHaveLocks(t, directory)) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          ErrorReason.OBJECT_LOCKED,
          "",
          Inodes.path(t, directory)
              + ": cannot be renamed, because it is in or above a bucket with object lock. Copy it instead");
    }
  }
}
