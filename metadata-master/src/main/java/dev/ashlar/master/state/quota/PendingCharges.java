package dev.ashlar.master.state.quota;

import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.PendingCharge;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.message.ExtentCommand.AllocateChunks;
import dev.ashlar.protocol.message.ExtentCommand.Reservation;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.List;
import java.util.Objects;

/**
 * Counts uncommitted and unnamed data against quotas, as one {@link PendingCharge} per file. An
 * unnamed file's charge ends when it is named or deleted, a writer's reservation with the next
 * commit or the lease. A writer that dies loses its lease and holds, and so its charges.
 */
public record PendingCharges(Changes c) {
  /** The number of staged chunks that a writer preallocates and keeps empty. */
  private static final int PREALLOCATED_CHUNKS = 4;

  /** A quota is nearly reached if this many allocations of the requested size would exceed it. */
  private static final int NEAR_REQUESTS = 64;

  /** A low estimate for a chunk of a writer that does not stream. */
  private static final long BUFFERED_CHUNK_BYTES = 1 << 20;

  /** Charges an unnamed file to a directory, or to none for 0. */
  public void chargeTo(long directory, long inode) {
    if (directory != 0 && c.level() >= OldLevel.PENDING_USAGE) {
      PendingCharge old = of(inode);
      c.pendingCharges()
          .put(
              inode,
              PendingCharge.in(directory).reserving(old.reservedBytes(), old.replacedBytes()));
    }
  }

  /** Like {@link #chargeTo}, for a new file that may replace another when it gets its name. */
  public void stageIn(long directory, long inode) {
    if (directory != 0 && c.level() >= OldLevel.PENDING_USAGE) {
      c.pendingCharges()
          .put(inode, PendingCharge.in(directory).reserving(0, PendingCharge.UNKNOWN));
    }
  }

  /** Records a clone into a staged file. Returns whether it copies an already charged S3 part. */
  public boolean assemble(InodeRow file, long source) {
    long inode = file.attr().inode();
    InodeRow part = isStaged(file) ? c.inode(source) : null;
    Upload upload = part == null ? null : Upload.in(c, part.parent());
    if (upload != null) {
      c.pendingCharges()
          .put(
              inode,
              new PendingCharge(of(inode).directory(), 0, PendingCharge.UNKNOWN, upload.area()));
    }
    return upload != null;
  }

  /**
   * Checks and stores the reservation of a writer. Returns whether it is near a quota, and so gets
   * only one chunk.
   */
  public boolean reserve(AllocateChunks m) {
    InodeRow file =
        c.level() >= OldLevel.PENDING_USAGE && QuotaTable.any(c) ? c.inode(m.inode()) : null;
    if (file == null) {
      return false;
    }
    PendingCharge old = of(m.inode());
    List<Limit> limits = Limit.on(c, old.home(file));
    if (limits.stream().allMatch(limit -> limit.quota().maxBytes() == 0)) {
      return false;
    }
    if (m.reservation() == null
        && m.allocation().count() == 0
        && old.replacedBytes() != PendingCharge.UNKNOWN) {
      return false; // it only discards chunks, and its stated reservation stays
    }
    long chunkBytes = Inodes.policy(file.attr().policy()).chunkBytes();
    boolean near =
        limits.stream()
            .anyMatch(
                limit -> limit.isReachedBy(c, NEAR_REQUESTS * chunkBytes * m.allocation().count()));
    int chunks =
        (near ? Math.min(1, m.allocation().count()) : m.allocation().count())
            - m.discardSlots().length;
    Reservation wanted =
        m.reservation() == null ? estimate(file, old, chunks, chunkBytes) : m.reservation();
    PendingCharge next =
        old.reserving(
            Math.clamp(wanted.bytes(), 0, Limit.MAX_AMOUNT), Math.max(0, wanted.replacedBytes()));
    require(limits, totals(old, file), totals(next, file));
    c.pendingCharges().put(m.inode(), next);
    return near;
  }

  /**
   * Estimates the reservation of a client before 0.5.0, which sends none. A client that streams a
   * new file fills each chunk before it asks for the next; others may write less to each.
   */
  private Reservation estimate(InodeRow file, PendingCharge old, int chunks, long chunkBytes) {
    long each =
        isStaged(file) && file.attr().version() == 0
            ? chunkBytes
            : Math.min(chunkBytes, BUFFERED_CHUNK_BYTES);
    boolean beyondPreallocated =
        c.keys(Table.STAGED.key(file.attr().inode()), PREALLOCATED_CHUNKS + 1).size()
            > PREALLOCATED_CHUNKS;

    return new Reservation(
        beyondPreallocated ? old.reservedBytes() + chunks * each : 0, PendingCharge.UNKNOWN);
  }

  /** Checks a commit or a clone that adds bytes to a file and gives it no name. */
  void requireGrowth(List<Limit> limits, InodeRow file, long growth) {
    PendingCharge old = of(file.attr().inode());
    Totals before = totals(old, file);
    if (file.parent() != 0) {
      Limit.require(c, limits, _ -> QuotaTable.amount(growth - before.allocatedBytes(), 0));
    } else {
      require(limits, before, totals(old.reserving(growth, replacedAfterCommit(file, old)), file));
    }
  }

  private void require(List<Limit> limits, Totals before, Totals after) {
    Totals added = after.plus(before.negated());
    Limit.require(c, limits, _ -> QuotaTable.amount(added.allocatedBytes(), 0));
    for (Limit limit : limits) {
      limit.requireReplacing(c, Math.min(added.bytes(), added.bytes() - added.allocatedBytes()));
    }
  }

  /** Whether a file stays charged after it has lost its last name. */
  boolean outlivesName(long inode) {
    return c.level() >= OldLevel.PENDING_USAGE && Holds.isHeld(c, inode);
  }

  /** Ends the reservation of a file. */
  public void release(long inode) {
    PendingCharge old = PendingCharge.of(c, inode);
    InodeRow file = old == null ? null : c.inode(inode);
    if (old != null && file != null) {
      c.pendingCharges().put(inode, old.reserving(0, replacedAfterCommit(file, old)));
    }
  }

  private long replacedAfterCommit(InodeRow file, PendingCharge charge) {
    return isStaged(file) ? charge.replacedBytes() : 0;
  }

  private boolean isStaged(InodeRow file) {
    return file.parent() == 0 && !Holds.isHeld(c, file.attr().inode());
  }

  /** The charge of a file, which is empty if it has none. */
  PendingCharge of(long inode) {
    return Objects.requireNonNullElse(PendingCharge.of(c, inode), PendingCharge.in(0));
  }

  Totals totals(PendingCharge charge, InodeRow file) {
    return charge.totals(file, c.fileMap(file.attr().inode()));
  }
}
