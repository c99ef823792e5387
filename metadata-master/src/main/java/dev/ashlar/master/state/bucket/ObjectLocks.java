package dev.ashlar.master.state.bucket;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.LockClock;
import dev.ashlar.master.state.table.LockTerm;
import dev.ashlar.master.state.table.MaxLock;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectLock.Mode;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/**
 * Sets and enforces the locks of objects. A lock is a reserved extended attribute of its file: the
 * {@link ObjectLock}, and then the two bounds of its {@link LockTerm}. It stays after it has ended.
 */
public final class ObjectLocks {
  record Row(ObjectLock lock, LockTerm term) {
    boolean isRetained(Tables t) {
      return lock.mode() != Mode.NONE && !term.hasEnded(LockClock.of(t));
    }
  }

  private static final Row NONE = new Row(ObjectLock.NONE, new LockTerm(0, 0, 0));

  private ObjectLocks() {}

  static Row row(Tables t, long inode) {
    byte[] value = t.bytes(Inodes.xattrKey(inode, ObjectLock.XATTR));
    if (value == null) {
      return NONE;
    }
    ObjectLock lock = ObjectLock.parse(value);
    ByteBuffer bounds = ByteBuffer.wrap(value).position(ObjectLock.BYTES);
    return new Row(lock, new LockTerm(lock.untilMs(), bounds.getLong(), bounds.getLong()));
  }

  static void store(Changes c, long inode, ObjectLock lock, LockTerm term) {
    c.put(
        Inodes.xattrKey(inode, ObjectLock.XATTR),
        ByteBuffer.allocate(ObjectLock.BYTES + 2 * Long.BYTES)
            .put(lock.toBytes())
            .putLong(term.minRunningMs())
            .putLong(term.maxRunningMs())
            .array());
  }

  public static void remove(Changes c, long inode) {
    if (!row(c, inode).equals(NONE)) {
      c.delete(Inodes.xattrKey(inode, ObjectLock.XATTR));
    }
  }

  static boolean hasOrHad(Tables t, long inode) {
    return !row(t, inode).equals(NONE);
  }

  public static boolean isLocked(Tables t, long inode) {
    Row row = row(t, inode);
    return row.lock.legalHold() || row.isRetained(t);
  }

  /** Refuses to change the content, the attributes or the names of a locked file. */
  public static void requireUnlocked(Tables t, long inode) {
    require(t, inode, false);
  }

  /** Explains why a program that writes under a temporary name fails. */
  public static void requireRenamable(Changes c, long inode) {
    Row row = row(c, inode);
    if (c.level() >= FeatureLevel.VERSIONED_FILE_COMMANDS && row.isRetained(c)) {
      throw locked(
          c,
          inode,
          "is locked until "
              + end(c, row)
              + ", so it cannot be renamed. A default retention locks a file once it is closed: write it under its final name, as 'ashlar sync' and 'ashlar put' do");
    }
  }

  private static Instant end(Tables t, Row row) {
    return Instant.ofEpochMilli(row.term.expectedEndMs(LockClock.of(t)))
        .truncatedTo(ChronoUnit.SECONDS);
  }

  /** Like {@link #requireUnlocked}, by the time of the command. */
  public static void requireDeletable(
      Changes c, long inode, boolean bypassGovernance, ClockReading now) {
    advanceClock(c, inode, now);
    require(c, inode, bypassGovernance);
  }

  static void advanceClock(Changes c, long inode, ClockReading now) {
    if (!now.equals(ClockReading.NONE) && row(c, inode).isRetained(c)) {
      var _ = LockClock.advance(c, now);
    }
  }

  private static void require(Tables t, long inode, boolean bypassGovernance) {
    Row row = row(t, inode);
    if (row.lock.legalHold()) {
      throw locked(t, inode, "has a legal hold: an S3 client must remove that first");
    }
    requireNotRetained(t, inode, row, bypassGovernance);
  }

  static void requireNotRetained(Tables t, long inode, Row row, boolean bypassGovernance) {
    boolean governance = row.lock.mode() == Mode.GOVERNANCE;
    if (row.isRetained(t) && !(governance && bypassGovernance)) {
      throw locked(
          t,
          inode,
          "is locked until "
              + end(t, row)
              + (governance
                  ? ": only an S3 request that bypasses governance mode can change that"
                  : " in compliance mode: nobody can change that"));
    }
  }

  private static Refusal locked(Tables t, long inode, String problem) {
    return new Refusal(
        ErrorCode.PERMISSION,
        ErrorReason.OBJECT_LOCKED,
        "",
        Inodes.path(t, inode) + ": " + problem);
  }

  public static void requireValid(ObjectLock lock) {
    if (lock.untilMs() < 0 || lock.untilMs() > ObjectLock.MAX_UNTIL_MS) {
      throw new Refusal(ErrorCode.INVALID, "A retention must end between 1970 and 9999");
    }
  }

  public static Refusal notEnabled() {
    return new Refusal(ErrorCode.INVALID, "The bucket has no object lock: enable that first");
  }

  /** Locks a new object as its commit requests, or else as its bucket does by default. */
  public static void lockNew(Changes c, long inode, ObjectLock requested, long bucket) {
    if (!requested.equals(ObjectLock.NONE)) {
      store(
          c,
          inode,
          requested,
          LockTerm.untilDate(LockClock.of(c), c.nowNs() / 1_000_000, requested.untilMs()));
    }
    if (requested.mode() == Mode.NONE) {
      retainByDefault(c, inode, bucket);
    }
  }

  /** Never weakens a retention, which only a folder can have already. */
  static void retainByDefault(Changes c, long inode, long bucket) {
    DefaultRetention rule = BucketTable.of(c, bucket).lock();
    Row old = row(c, inode);
    if (rule == null
        || rule.mode() == Mode.NONE
        || (old.isRetained(c) && old.lock.mode() != rule.mode())) {
      return;
    }
    MaxLock max = MaxLock.of(c);
    long maxMs = BucketTable.isLimited(c, bucket) ? max.limitedTermMs() : max.termMs();
    long termMs = rule.mode() == Mode.COMPLIANCE ? Math.min(rule.termMs(), maxMs) : rule.termMs();
    LockTerm term = LockTerm.fromRecentClock(LockClock.of(c), c.nowNs() / 1_000_000, termMs);
    term = old.isRetained(c) ? term.extendedTo(old.term) : term;
    store(c, inode, new ObjectLock(rule.mode(), term.dateMs(), old.lock.legalHold()), term);
  }
}
