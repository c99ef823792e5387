package dev.ashlar.master.state.quota;

import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.PendingCharge;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Stores the limits of directory trees, and checks what a command would add to them. A check that
 * passes reserves its amount for the rest of the command.
 *
 * <p>Nothing that was acknowledged is checked again: neither the folding of a journal, nor the
 * operations of a delegation. Volumes are counted but never refused, because they must write to
 * free space.
 */
public final class Quotas {
  /**
   * The most extents read to learn how much an edit overwrites. The rest of its range is assumed to
   * be allocated.
   */
  private static final int EXTENTS_PER_EDIT = 16;

  /** The value of QUOTAS if a promotion has set it, also after later changes of its limits. */
  private record ReplicatedRow(long maxBytes, long maxFiles, boolean replicated) {}

  private final Changes c;
  private final PendingCharges pending;

  public Quotas(Changes c) {
    this.c = c;
    pending = new PendingCharges(c);
  }

  public MasterReply set(TreeCommand.SetQuota m, boolean replicated) {
    Inodes.directory(c, m.directory());
    UsageLedger.requireCounted(c);
    if (m.maxBytes() < 0 || m.maxFiles() < 0) {
      throw new Refusal(ErrorCode.INVALID, "A quota must not be negative");
    }
    if (m.maxBytes() == 0 && m.maxFiles() == 0) {
      c.delete(Table.QUOTAS.key(m.directory()));
    } else if (Inodes.isVolumeDirectory(c, m.directory())) {
      throw new Refusal(
          ErrorCode.INVALID,
          VolumeFiles.DIRECTORY + " cannot have a quota: each volume is limited by its size");
    } else {
      c.put(
          Table.QUOTAS.key(m.directory()),
          replicated || isReplicated(m.directory())
              ? new ReplicatedRow(m.maxBytes(), m.maxFiles(), true)
              : new QuotaTable.Row(m.maxBytes(), m.maxFiles()));
    }
    return new MasterReply.Done();
  }

  private boolean isReplicated(long directory) {
    ReplicatedRow row = c.get(ReplicatedRow.class, Table.QUOTAS.key(directory));
    return row != null && row.replicated;
  }

  public void liftReplicated(long directory) {
    if (isReplicated(directory)) {
      c.delete(Table.QUOTAS.key(directory));
    }
  }

  /** Checks a new directory entry. The command itself rejects a taken name. */
  public void requireEntry(long parent, String name, Totals added) {
    List<Limit> limits = Limit.on(c, parent);
    if (!limits.isEmpty() && Inodes.entryIfValid(c, parent, name) == null) {
      Limit.require(c, limits, _ -> added);
    }
  }

  /** Checks a rename against the quotas that apply only at its destination. */
  public void requireMove(long parent, long newParent, long moved, @Nullable EntryRow replaced) {
    List<Limit> limits = Limit.on(c, newParent);
    if (!limits.isEmpty()) {
      Set<Long> left = QuotaTable.above(c, parent).keySet();
      Totals added = totals(moved);
      requireReplace(
          limits.stream().filter(limit -> !left.contains(limit.directory())).toList(),
          _ -> added,
          replaced);
    }
  }

  /** The usage of an inode, including everything below it. */
  private Totals totals(long inode) {
    return UsageLedger.charge(Inodes.existing(c, inode).attr(), c.fileMap(inode))
        .plus(UsageLedger.of(c, inode).totals())
        .plus(QuotaTable.amount(UsageLedger.pending(c, inode).totals().allocatedBytes(), 0));
  }

  /** Checks an entry that may replace another. A replaced file that is open stays charged. */
  private void requireReplace(
      List<Limit> limits, Function<Limit, Totals> added, @Nullable EntryRow replaced) {
    Attr old = replaced == null ? null : Inodes.existing(c, replaced.inode()).attr();
    if (old == null || (!old.isDirectory() && old.links() > 1)) {
      Limit.require(c, limits, added);
      return;
    }
    Totals freed =
        UsageLedger.charge(old, c.fileMap(old.inode()))
            .plus(UsageLedger.of(c, old.inode()).totals());
    long kept = pending.outlivesName(old.inode()) ? freed.allocatedBytes() : 0;
    Limit.require(
        c,
        limits.stream().map(limit -> limit.allowing(kept)).toList(),
        limit -> added.apply(limit).plus(freed.negated()).plus(QuotaTable.amount(kept, 0)));
  }

  /** Checks a new file of a known size that replaces none, and the directories that it needs. */
  public void requireAddedFile(long directory, int newDirectories, long bytes) {
    requireNewFile(directory, Set.of(), newDirectories, null, null, () -> bytes);
  }

  /** Checks a file without a name, which has these bytes, when it is linked into a directory. */
  public void requireFirstName(long directory, InodeRow file, long bytes) {
    requireNewFile(directory, Set.of(), 0, null, file, () -> bytes);
  }

  /**
   * Checks a file that gets its first name.
   *
   * @param directory the deepest directory of the name that exists
   * @param skipped the directories whose quotas are not checked
   * @param file null unless it exists already, without a name
   */
  public void requireNewFile(
      long directory,
      Set<Long> skipped,
      int newDirectories,
      @Nullable EntryRow replaced,
      @Nullable InodeRow file,
      LongSupplier bytes) {
    List<Limit> limits =
        Limit.on(c, directory).stream()
            .filter(limit -> !skipped.contains(limit.directory()))
            .toList();
    if (limits.isEmpty()) {
      return;
    }
    long size = bytes.getAsLong();
    PendingCharge charge = file == null ? PendingCharge.in(0) : pending.of(file.attr().inode());
    long counted = file == null ? 0 : pending.totals(charge, file).allocatedBytes();
    List<Long> counting = Limit.on(c, charge.directory()).stream().map(Limit::directory).toList();
    requireReplace(
        limits.stream().map(limit -> limit.allowing(partBytes(limit.directory(), charge))).toList(),
        limit ->
            QuotaTable.amount(
                size - (counting.contains(limit.directory()) ? counted : 0), 1L + newDirectories),
        replaced);
  }

  /** The bytes of uploaded parts to exempt when assembling an object, as they are deleted next. */
  private long partBytes(long quota, PendingCharge object) {
    if (object.uploads() == 0) {
      return 0;
    }
    boolean containsAll = QuotaTable.above(c, object.uploads()).containsKey(quota);
    return Upload.bytesBelow(c, containsAll ? object.uploads() : Upload.allTo(c, quota));
  }

  /** Checks the next version of a file that gets no new name. */
  public void requireGrowth(InodeRow file, LongSupplier growth) {
    List<Limit> limits = limitsOn(file);
    if (limits.isEmpty()) {
      return;
    }
    long inode = file.attr().inode();
    long bytes = growth.getAsLong();
    Journals.JournalRow journal = Journals.openOf(c, inode);
    boolean journaled = journal != null || c.bytes(Table.WRITER_VERSIONS.key(inode)) != null;
    if (!journaled || bytes > JournalFormat.maxBytes(journal != null && journal.ssd())) {
      pending.requireGrowth(limits, file, bytes);
    }
  }

  /** Refuses a journal unless the quotas have space for the largest one. */
  public void requireJournal(InodeRow file) {
    Limit.require(c, limitsOn(file), _ -> QuotaTable.amount(JournalFormat.MAX_BYTES, 0));
  }

  /** Whether a file can grow by this much without reaching a quota. */
  public static boolean haveSpace(Changes c, InodeRow file, long bytes) {
    return new Quotas(c).limitsOn(file).stream().noneMatch(limit -> limit.isReachedBy(c, bytes));
  }

  private List<Limit> limitsOn(InodeRow file) {
    return Limit.on(
        c, file.parent() != 0 ? file.parent() : pending.of(file.attr().inode()).directory());
  }

  /**
   * By how much the allocated bytes of a file grow with edits that do not overlap, and a new size.
   */
  public long growth(Attr file, List<Edit> edits, long size) {
    long bytes = -allocated(file.inode(), file.version(), size, file.size());
    for (Edit edit : edits) {
      ExtentView.requireRange(edit.offset(), edit.length());
      long end = Math.min(size, edit.offset() + edit.length());
      bytes += edit.slot() == Edit.HOLE ? 0 : Math.max(0, end - edit.offset());
      bytes -= allocated(file.inode(), file.version(), edit.offset(), Math.min(end, file.size()));
    }
    return bytes;
  }

  /** An upper bound of the bytes in a range that are not holes. */
  public long allocated(long inode, long version, long from, long to) {
    if (from >= to) {
      return 0;
    }
    ExtentView.Page page = new ExtentView(c).page(inode, version, from, to, EXTENTS_PER_EDIT);
    FileMap map = c.fileMap(inode);
    long bound = page.extents().stream().mapToLong(ExtentRow::length).sum() + to - page.end();
    return map != null && version >= map.version() ? Math.min(bound, map.totals().bytes()) : bound;
  }
}
