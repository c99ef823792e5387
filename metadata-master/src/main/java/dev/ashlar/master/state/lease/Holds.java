package dev.ashlar.master.state.lease;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.PosixCommand.Hold;
import dev.ashlar.protocol.message.PosixReply;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The holds of clients on open files, and the queue for each file's write lease.
 *
 * <pre>
 * idle --wants the lease--> queued --lease is free, first in the queue--> leased --release--> idle
 * </pre>
 *
 * <p>A lease that ends passes to the next hold in the same command, so its former holder cannot
 * starve the others. A leased hold is recalled as soon as another one is queued.
 */
public final class Holds {
  /**
   * @param epoch the write lease of this hold, or 0
   * @param ticket the position in the queue, or 0
   */
  public record HoldRow(Hold hold, long client, long epoch, long ticket) {}

  record HeldFile(long inode) {}

  /** The stored form of a {@link PosixReply.Recall} that is not urgent. */
  record RecallRow(long hold, long epoch) {}

  /** Limited, because handing over a lease reads all holds of its file. */
  private static final int MAX_PER_FILE = 16_384;

  private final Changes c;

  public Holds(Changes c) {
    this.c = c;
  }

  public static boolean isHeld(Tables t, long inode) {
    return !t.keys(Table.HOLDS.key(inode), 1).isEmpty();
  }

  public static @Nullable HoldRow find(Tables t, long inode, Hold hold) {
    return t.get(HoldRow.class, key(inode, hold));
  }

  private static byte[] key(long inode, Hold hold) {
    return Table.HOLDS.key(inode, hold.clientLease(), hold.id());
  }

  private static byte[] key(Table table, Hold hold) {
    return table.key(hold.clientLease(), hold.id());
  }

  public List<HoldRow> of(long inode) {
    List<HoldRow> rows = c.rows(HoldRow.class, Table.HOLDS.key(inode));
    c.spend(rows.size());
    return rows;
  }

  /** Whether changes of the previous writer are still being applied. */
  public boolean isSettling(long inode) {
    return Journals.openOf(c, inode) != null || c.isBeingEdited(inode);
  }

  public HoldRow row(long inode, Hold hold) {
    return Objects.requireNonNull(find(c, inode, hold));
  }

  public void update(long inode, HoldRow row, long epoch, long ticket) {
    c.put(key(inode, row.hold), new HoldRow(row.hold, row.client, epoch, ticket));
  }

  /** Adds a hold without validating the file. */
  public void register(long client, Hold hold, long inode) {
    HeldFile known = c.get(HeldFile.class, key(Table.CLIENT_HOLDS, hold));
    if (known == null) {
      if (c.keys(Table.HOLDS.key(inode), MAX_PER_FILE).size() == c.limit(MAX_PER_FILE)) {
        throw new Refusal(
            ErrorCode.TOO_LARGE,
            Inodes.path(c, inode)
                + ": is open in "
                + MAX_PER_FILE
                + " clients already: close it elsewhere first");
      }
      c.put(key(Table.CLIENT_HOLDS, hold), new HeldFile(inode));
      c.put(key(inode, hold), new HoldRow(hold, client, 0, 0));
    } else if (known.inode != inode) {
      throw new Refusal(ErrorCode.INVALID, "Hold " + hold.id() + " belongs to another file");
    }
  }

  public Optional<HoldRow> writer(long inode) {
    return of(inode).stream().filter(row -> row.epoch != 0).findFirst();
  }

  public void recall(Hold hold, long epoch) {
    c.put(key(Table.RECALLS, hold), new RecallRow(hold.id(), epoch));
  }

  /** See {@link dev.ashlar.protocol.message.PosixCommand.UrgeRecall}. */
  public void urgeRecall(Hold waiter, long inode) {
    HoldRow row = find(c, inode, waiter);
    if (row != null && row.ticket != 0) {
      writer(inode)
          .ifPresent(writer ->
              c.put(
                  key(Table.RECALLS, writer.hold),
                  new PosixReply.Recall(writer.hold.id(), writer.epoch, true)));
    }
  }

  /**
   * The client lease whose grace period a file's write lease shares, or 0. It is that of the hold
   * with the lease or, for an exclusive lease, that of a hold of the same client.
   */
  public static long writingClientLease(Tables t, long inode) {
    LeaseRow lease = t.lease(inode);
    if (lease == null) {
      return 0;
    }
    boolean byClient = t.level() >= OldLevel.EXCLUSIVE_LEASE_GRACE && isExclusive(t, inode);
    return t.rows(HoldRow.class, Table.HOLDS.key(inode)).stream()
        .filter(row -> byClient ? row.client == lease.client() : row.epoch != 0)
        .mapToLong(row -> row.hold.clientLease())
        .findFirst()
        .orElse(0);
  }

  /** Whether a file has a write lease that no hold has, and that therefore cannot be recalled. */
  public static boolean isExclusive(Tables t, long inode) {
    return t.lease(inode) != null
        && t.rows(HoldRow.class, Table.HOLDS.key(inode)).stream().allMatch(row -> row.epoch == 0);
  }

  /** The ids of up to {@code limit} holds of a client lease that keep files without a name. */
  public static long[] ofUnlinkedFiles(Tables t, long clientLease, int limit) {
    return t.all(HeldFile.class, Table.CLIENT_HOLDS.key(clientLease)).stream()
        .filter(held -> {
          InodeRow file = t.inode(held.row().inode);
          return file != null && file.attr().links() == 0;
        })
        .limit(limit)
        .mapToLong(held -> Keys.number(held.key(), 1))
        .toArray();
  }

  public void endRecall(Hold hold) {
    c.delete(key(Table.RECALLS, hold));
  }

  public static boolean isRecalled(Tables t, Hold hold) {
    return t.bytes(key(Table.RECALLS, hold)) != null;
  }

  /** The inode of a hold, the end of its delegated range, or 0 for an unknown hold. */
  public static long target(Tables t, Hold hold) {
    HeldFile held = t.get(HeldFile.class, key(Table.CLIENT_HOLDS, hold));
    return held == null ? 0 : held.inode;
  }

  /** Makes a new hold the owner of a delegated range. */
  public void registerDelegation(Hold hold, long end) {
    c.put(key(Table.CLIENT_HOLDS, hold), new HeldFile(end));
  }

  public void unregisterDelegation(Hold hold, long end) {
    c.delete(Table.DELEGATIONS.key(end));
    c.delete(key(Table.CLIENT_HOLDS, hold));
    endRecall(hold);
  }

  public void unregister(Hold hold, long inode) {
    c.delete(key(inode, hold));
    c.delete(key(Table.CLIENT_HOLDS, hold));
  }
}
