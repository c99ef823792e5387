package dev.ashlar.master.state.lease;

import dev.ashlar.master.state.posix.LeaseGrace;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixCommand.LockKey;
import dev.ashlar.protocol.message.PosixCommand.LockRange;
import dev.ashlar.protocol.message.PosixReply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Advisory locks: one row per owner and inode. Locks outlive the deletion of their inode. */
public final class LockTable {
  private static final int MAX_OWNERS = 16_384;

  record LockRow(int pid, String host, List<LockRange> ranges) {}

  private LockTable() {}

  public static MasterReply set(Changes c, long client, PosixCommand.SetLocks m) {
    PosixReply.Blocked blocked = conflict(c, m.clientLease(), m.key(), m.ranges());
    if (blocked != null) {
      return blocked;
    }
    if (m.ranges().isEmpty()) {
      remove(c, m.clientLease(), m.key());
    } else {
      requireOwnerLimit(c, m.clientLease(), m.key());
      String host = Objects.requireNonNull(c.session(client)).host();
      c.put(rowKey(m.clientLease(), m.key()), new LockRow(m.pid(), host, m.ranges()));
      c.put(indexKey(m.clientLease(), m.key()), m.key());
    }
    InodeRow file = c.inode(m.key().inode());
    return new PosixReply.Granted(c.counters().nextEpoch(), file == null ? null : file.attr());
  }

  /** A conflicting lock of another owner, except for those that {@link LeaseGrace} would revoke. */
  public static PosixReply.@Nullable Blocked conflict(
      Tables t, long clientLease, LockKey key, List<LockRange> wanted) {
    return conflicts(t, clientLease, key, wanted).stream()
        .filter(lock -> !GraceTable.isLapsed(t, lock.clientLease()))
        .findFirst()
        .orElse(null);
  }

  /** For each other owner, a lock that conflicts with any of the ranges. */
  public static List<PosixReply.Blocked> conflicts(
      Tables t, long clientLease, LockKey key, List<LockRange> wanted) {
    validate(wanted);
    byte[] own = rowKey(clientLease, key);
    List<PosixReply.Blocked> found = new ArrayList<>();
    for (Found<LockRow> other : t.all(LockRow.class, Table.LOCKS.key(key.inode(), kind(key)))) {
      LockRange range =
          Arrays.equals(other.key(), own) ? null : firstConflict(other.row().ranges, wanted);
      if (range != null) {
        found.add(
            new PosixReply.Blocked(
                range, Keys.number(other.key(), 2), other.row().pid, other.row().host));
      }
    }
    return found;
  }

  private static @Nullable LockRange firstConflict(List<LockRange> held, List<LockRange> wanted) {
    int h = 0;
    int w = 0;
    while (h < held.size() && w < wanted.size()) {
      LockRange other = held.get(h);
      LockRange requested = wanted.get(w);
      if (other.overlaps(requested) && (other.exclusive() || requested.exclusive())) {
        return other;
      }
      if (other.end() <= requested.end()) {
        h++;
      } else {
        w++;
      }
    }
    return null;
  }

  private static void validate(List<LockRange> ranges) {
    if (ranges.size() > PosixCommand.MAX_LOCK_RANGES) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "One owner can lock at most "
              + PosixCommand.MAX_LOCK_RANGES
              + " separate ranges of a file");
    }
    long end = 0;
    for (LockRange range : ranges) {
      if (range.start() < end || range.end() <= range.start()) {
        throw new Refusal(ErrorCode.INVALID, "Lock ranges must be sorted, disjoint and not empty");
      }
      end = range.end();
    }
  }

  /** Whether the sender of the command has the tree lock of a directory, or of one above it. */
  public static boolean holdsTree(Changes c, long directory) {
    int levels = 0;
    for (InodeRow at = c.inode(directory);
        at != null && !c.reads().isExhausted();
        at = c.inode(at.parent())) {
      Inodes.requireDepth(c, levels++);
      if (holdsTreeOf(c, at.attr().inode())) {
        return true;
      }
    }
    return false;
  }

  /** Whether the sender of the command has the tree lock of exactly this directory. */
  public static boolean holdsTreeOf(Changes c, long directory) {
    List<LockRange> tree =
        List.of(new LockRange(ReceiveMarker.TREE_LOCK_START, Long.MAX_VALUE, true));
    List<byte[]> locks = c.keys(Table.LOCKS.key(directory, 0), MAX_OWNERS);
    c.reads().count(2 + 2 * locks.size());
    for (byte[] key : locks) {
      LeaseOwner owner = c.leaseOwner(Keys.number(key, 2));
      if (owner != null
          && owner.client() == c.owner().client()
          && Objects.requireNonNull(c.get(LockRow.class, key)).ranges.equals(tree)) {
        return true;
      }
    }
    return false;
  }

  /** Drops the locks of a client lease within the budget, and returns whether none is left. */
  public static boolean dropAll(Changes c, long clientLease) {
    return c.forEachKey(
        Table.CLIENT_LOCKS.key(clientLease),
        key -> remove(c, clientLease, Objects.requireNonNull(c.get(LockKey.class, key))));
  }

  /** Drops the locks of a client lease on one file. */
  public static void dropFile(Changes c, long clientLease, long inode) {
    for (Found<LockKey> lock : c.all(LockKey.class, Table.CLIENT_LOCKS.key(clientLease, inode))) {
      c.spend(1);
      remove(c, clientLease, lock.row());
    }
  }

  /** Limits the lock owners per file, because each new lock is compared with all of theirs. */
  private static void requireOwnerLimit(Changes c, long clientLease, LockKey key) {
    if (c.bytes(rowKey(clientLease, key)) == null
        && c.keys(Table.LOCKS.key(key.inode(), kind(key)), MAX_OWNERS).size()
            == c.limit(MAX_OWNERS)) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "At most " + MAX_OWNERS + " owners can lock one file: unlock it elsewhere first");
    }
  }

  private static void remove(Changes c, long clientLease, LockKey key) {
    c.delete(rowKey(clientLease, key));
    c.delete(indexKey(clientLease, key));
  }

  private static byte[] rowKey(long clientLease, LockKey key) {
    return Table.LOCKS.key(key.inode(), kind(key), clientLease, key.owner());
  }

  private static byte[] indexKey(long clientLease, LockKey key) {
    return Table.CLIENT_LOCKS.key(clientLease, key.inode(), kind(key), key.owner());
  }

  private static long kind(LockKey key) {
    return key.flock() ? 1 : 0;
  }
}
