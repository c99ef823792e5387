package dev.ashlar.master.state.tree;

import dev.ashlar.master.state.content.ExtentEdits;
import dev.ashlar.master.state.content.Journals;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.access.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Stores the limits of directory trees, and checks what a command would add to them. A check that
 * passes reserves its amount for the rest of the command.
 *
 * <p>Nothing that was acknowledged is checked again: neither the folding of a journal, nor the
 * operations of a delegation. Volumes are counted but never refused, because they must write to
 * free space.
 */
@NullMarked
public final class Quotas {
  /**
   * The extents that are read to learn how much an edit overwrites. It is taken to overwrite the
   * rest.
   */
  private static final int EXTENTS_PER_EDIT = 16;

  /** The value of QUOTAS; 0 stands for no limit. */
  public record Row(long maxBytes, long maxFiles) {}

  private final Changes c;

  public Quotas(Changes c) {
    this.c = c;
  }

  MasterReply set(TreeCommand.SetQuota m) {
    Inodes.directory(c, m.directory());
    SnapshotCommands.requireCounted(c);
    if (m.maxBytes() < 0 || m.maxFiles() < 0) {
      throw new Refusal(ErrorCode.INVALID, "A quota must not be negative");
    }
    if (m.maxBytes() == 0 && m.maxFiles() == 0) {
      c.delete(Table.QUOTAS.key(m.directory()));
    } else if (isVolumeDirectory(c, m.directory())) {
      throw new Refusal(
          ErrorCode.INVALID,
          VolumeFiles.DIRECTORY + " cannot have a quota: each volume is limited by its size");
    } else {
      c.put(Table.QUOTAS.key(m.directory()), new Row(m.maxBytes(), m.maxFiles()));
    }
    return new MasterReply.Done();
  }

  public static boolean any(Tables t) {
    return !t.keys(Table.QUOTAS.key(), 1).isEmpty();
  }

  static boolean isVolumeDirectory(Tables t, long directory) {
    InodeRow row = t.inode(directory);
    return row != null
        && row.parent() == Attr.ROOT
        && VolumeFiles.DIRECTORY.equals("/" + row.name());
  }

  /** The quotas that limit what is in a directory, by their directories and nearest first. */
  public static SequencedMap<Long, Row> above(Tables t, long directory) {
    SequencedMap<Long, Row> quotas = new LinkedHashMap<>();
    if (directory != 0 && any(t) && !isVolumeDirectory(t, directory)) {
      for (InodeRow at = t.inode(directory); at != null; at = t.inode(at.parent())) {
        t.reads().count(2);
        Row quota = t.get(Row.class, Table.QUOTAS.key(at.attr().inode()));
        if (quota != null) {
          quotas.put(at.attr().inode(), quota);
        }
      }
    }
    return quotas;
  }

  private static Totals amount(long bytes, long inodes) {
    return new Totals(0, bytes, 0, inodes);
  }

  private void require(Map<Long, Row> quotas, Totals added) {
    quotas.forEach((directory, quota) -> {
      Totals used =
          UsageLedger.of(c, directory)
              .totals()
              .plus(c.reserved().getOrDefault(directory, Totals.NONE));
      requireWithin(
          directory, used.allocatedBytes(), added.allocatedBytes(), quota.maxBytes, "bytes");
      requireWithin(
          directory, used.inodes(), added.inodes(), quota.maxFiles, "files and directories");
    });
    quotas.keySet().forEach(directory -> c.reserved().merge(directory, added, Totals::plus));
  }

  private void requireWithin(long directory, long used, long added, long limit, String unit) {
    if (limit != 0 && added > 0 && added > limit - used) {
      throw new Refusal(
          ErrorCode.NO_SPACE,
          ErrorReason.QUOTA_EXCEEDED,
          "",
          ErrorReply.QUOTA_EXCEEDED
              + ": "
              + Inodes.path(c, directory)
              + " has "
              + used
              + " of its "
              + limit
              + " "
              + unit
              + ", and cannot take "
              + added
              + " more. Delete files, or raise the limit with 'ashlar quota set'");
    }
  }

  /** Checks a new directory entry. A name that is taken is left to the command. */
  public void requireEntry(long parent, String name, Totals added) {
    SequencedMap<Long, Row> quotas = above(c, parent);
    if (!quotas.isEmpty() && Inodes.entryIfValid(c, parent, name) == null) {
      require(quotas, added);
    }
  }

  /** Checks a rename against the quotas that it enters. */
  void requireMove(long parent, long newParent, long moved, @Nullable EntryRow replaced) {
    SequencedMap<Long, Row> quotas = above(c, newParent);
    if (!quotas.isEmpty()) {
      quotas.keySet().removeAll(above(c, parent).keySet());
      require(quotas, totals(moved).plus(freed(replaced)));
    }
  }

  /** What an inode counts, with everything below it. */
  Totals totals(long inode) {
    return UsageLedger.charge(Inodes.existing(c, inode).attr(), c.fileMap(inode))
        .plus(UsageLedger.of(c, inode).totals());
  }

  private Totals freed(@Nullable EntryRow replaced) {
    Attr old = replaced == null ? null : Inodes.existing(c, replaced.inode()).attr();
    return old == null || (!old.isDirectory() && old.links() > 1)
        ? Totals.NONE
        : totals(old.inode()).negated();
  }

  /**
   * Checks a file that gets its first name.
   *
   * @param directory the deepest directory of the name that exists
   */
  public void requireNewFile(
      long directory, int newDirectories, @Nullable EntryRow replaced, LongSupplier bytes) {
    SequencedMap<Long, Row> quotas = above(c, directory);
    if (!quotas.isEmpty()) {
      require(quotas, amount(bytes.getAsLong(), 1L + newDirectories).plus(freed(replaced)));
    }
  }

  /** Checks the next version of a file that may have a name. */
  public void requireGrowth(InodeRow file, LongSupplier growth) {
    SequencedMap<Long, Row> quotas = above(c, file.parent());
    if (quotas.isEmpty()) {
      return;
    }
    long inode = file.attr().inode();
    long bytes = growth.getAsLong();
    boolean journaled =
        Journals.openOf(c, inode) != null || c.bytes(Table.WRITER_VERSIONS.key(inode)) != null;
    if (!journaled || bytes > JournalFormat.MAX_BYTES) {
      require(quotas, amount(bytes, 0));
    }
  }

  /** A journal is granted only while all that it can take fits. */
  void requireJournal(InodeRow file) {
    require(above(c, file.parent()), amount(JournalFormat.MAX_BYTES, 0));
  }

  /**
   * By how much the allocated bytes of a file grow with edits that do not overlap, and a new size.
   */
  public long growth(Attr file, List<Edit> edits, long size) {
    long bytes = -allocated(file.inode(), file.version(), size, file.size());
    for (Edit edit : edits) {
      ExtentEdits.requireRange(edit.offset(), edit.length());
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
