package dev.ashlar.master.backup;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.access.RevocationTable;
import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.LockClock;
import dev.ashlar.master.state.table.LockTerm;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.LongConsumer;

/** Compares the cluster's metadata with a later state of it, and applies its restrictions. */
record StateComparison(Metadata metadata, Tables later, Restrictions restrictions) {
  private static final int PAGE_ROWS = 1_000;

  /**
   * @param changed receives the inodes that the later state has changed or removed
   */
  void run(LongConsumer changed, Calls.Action<AshlarException> proceed) throws AshlarException {
    restrictions.revoke(RevocationTable.list(later, 0).entries());
    restrictions.removeKeys(key -> {
      byte[] row = Table.ACCESS_KEYS.key(key.id());
      return !metadata.read(t -> Arrays.equals(t.bytes(row), later.bytes(row)));
    });
    restrictions.lock(bucketLocks());
    restrictions.lock(snapshotLocks());
    for (byte[] from = Table.INODES.key(); ; ) {
      proceed.run();
      byte[] start = from;
      List<byte[]> keys = metadata.read(t -> t.keysFrom(Table.INODES.key(), start, PAGE_ROWS));
      List<Command> locks = new ArrayList<>();
      metadata.inspect(t -> {
        for (byte[] key : keys) {
          if (!Arrays.equals(t.bytes(key), later.bytes(key))) {
            changed.accept(Keys.number(key, 0));
            locks.addAll(objectLock(t, Keys.number(key, 0)));
          }
        }
      });
      restrictions.lock(locks);
      if (keys.size() < PAGE_ROWS) {
        return;
      }
      from = Keys.next(keys.getLast());
    }
  }

  private List<Command> bucketLocks() {
    List<Command> commands = new ArrayList<>();
    for (byte[] key : later.keys(Table.LOCK_BUCKETS.key(Attr.ROOT), Integer.MAX_VALUE)) {
      long bucket = Keys.number(key, 1);
      if (!metadata.read(t -> Arrays.equals(t.bytes(key), later.bytes(key)))) {
        var lock =
            new ObjectCommand.SetBucketLock(
                bucket, Objects.requireNonNull(BucketTable.of(later, bucket).lock()));
        commands.add(new ObjectCommand.SetVersioning(bucket, true));
        commands.add(
            BucketTable.isLimited(later, bucket)
                ? new ObjectCommand.SetLimitedBucketLock(lock)
                : lock);
      }
    }
    return commands;
  }

  private List<Command> snapshotLocks() throws AshlarException {
    List<Command> commands = new ArrayList<>();
    for (Tables.Found<ProtectionRow> found :
        later.all(ProtectionRow.class, Table.SNAPSHOT_PROTECTIONS.key())) {
      ProtectionRow.Target target = ProtectionRow.Target.of(found.key());
      LockTerm lock = found.row().lock();
      if (lock != null && !metadata.read(t -> lock.equals(ProtectionRow.of(t, target).lock()))) {
        ClockReading now = restrictions.now();
        long leftMs = lock.expectedEndMs(LockClock.of(later)) - now.latestMs();
        commands.add(new TreeCommand.LockSnapshot(target.directory(), target.name(), leftMs, now));
      }
    }
    return commands;
  }

  /** Setting a lock changes the inode too. */
  private List<Command> objectLock(Tables own, long inode) {
    byte[] key = Inodes.xattrKey(inode, ObjectLock.XATTR);
    byte[] value = later.bytes(key);
    if (value == null || Arrays.equals(value, own.bytes(key))) {
      return List.of();
    }
    ObjectLock lock = ObjectLock.parse(value);
    return List.of(
        new ObjectCommand.SetRetention(inode, lock.mode(), lock.untilMs(), true, ClockReading.NONE),
        new ObjectCommand.SetLegalHold(inode, lock.legalHold()));
  }
}
