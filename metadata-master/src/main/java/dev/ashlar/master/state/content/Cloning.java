package dev.ashlar.master.state.content;

import dev.ashlar.master.state.extent.ExtentEditor;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.extent.VersionScan;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.quota.PendingCharges;
import dev.ashlar.master.state.quota.Quotas;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.ExtentCommand.CloneRange;
import dev.ashlar.protocol.message.ExtentReply.Cloned;
import dev.ashlar.protocol.message.MasterReply;
import java.util.List;

/** Applies a {@link CloneRange}: a file range comes to share the chunks of a source range. */
public record Cloning(Changes c, CloneRange m) {

  /** Validates the command, and returns the version of the source that it reads. */
  public long check(long client) {
    new LeaseTable(c).require(m.inode(), m.epoch(), client);
    InodeRow file = Inodes.file(c, m.inode());
    ExtentView.requireRange(m.offset(), m.length());
    ExtentView.requireRange(m.sourceOffset(), m.length());
    ExtentEdits.requireSize(file.attr(), m.offset() + m.length());
    return new ExtentView(SnapshotIds.isFrozen(m.source()) ? c.stored() : c)
        .readable(m.source(), m.sourceVersion());
  }

  MasterReply apply(long client) {
    long version = check(client);
    InodeRow file = Inodes.file(c, m.inode());
    Origin origin = Origin.of(c, source(), version);
    if (origin != null) {
      CloneRange direct =
          new CloneRange(
              m.inode(),
              m.epoch(),
              m.offset(),
              origin.inode(),
              origin.version(),
              m.sourceOffset(),
              m.length(),
              m.atomic());
      return new Cloning(c, direct).apply(client);
    }
    Quotas quotas = new Quotas(c);
    if (!new PendingCharges(c).assemble(file, m.source())) {
      quotas.requireGrowth(
          file,
          () ->
              quotas.allocated(source(), version, m.sourceOffset(), m.sourceOffset() + m.length())
                  - quotas.allocated(
                      m.inode(),
                      file.attr().version(),
                      m.offset(),
                      Math.min(file.attr().size(), m.offset() + m.length())));
    }
    if (m.length() == 0) {
      return new Cloned(file.attr(), 0);
    }
    long end = m.atomic() ? m.sourceOffset() + m.length() : prefixEnd();
    Continuation.ContentChange change = ContentChanges.of(m, file.attr(), end - m.sourceOffset());
    c.spend(ContentChanges.migrationCost(c, source(), c.budget()));
    c.spend(new VersionScan(c, source(), version, m.sourceOffset(), end).cost(c.budget()));
    if (ContentChanges.tryReserve(c, file.attr(), change)) {
      return copy(
          file,
          new ExtentView(c).page(source(), version, m.sourceOffset(), end, Integer.MAX_VALUE - 1));
    }
    StepwiseEdit.start(c, change, source(), version);
    return new MasterReply.Done();
  }

  /** Whether the rest of this log entry has room to clone a whole file. Spends that budget. */
  public static boolean tryReserve(Changes c, Attr source) {
    new LeaseTable(c).requireIdle(source.inode());
    c.spend(ContentChanges.migrationCost(c, source.inode(), c.budget()));
    c.spend(
        new VersionScan(c, source.inode(), source.version(), 0, source.size()).cost(c.budget()));
    return c.budget() > 0 && !Origin.isFrozen(c, source.inode());
  }

  /**
   * Gives an empty file the content and the modification time of another, after {@link
   * #tryReserve}. The command cannot be refused afterwards.
   */
  public static void fill(Changes c, long inode, Attr source) {
    var whole =
        new CloneRange(inode, 0, 0, source.inode(), source.version(), 0, source.size(), true);
    ExtentView.Page page =
        new ExtentView(c)
            .page(source.inode(), source.version(), 0, source.size(), Integer.MAX_VALUE - 1);
    Attr filled = new Cloning(c, whole).copy(Inodes.file(c, inode), page).attr();
    c.putAttr(
        Inodes.file(c, inode),
        Attrs.content(
            filled, filled.size(), filled.version(), source.modifiedNs(), filled.changedNs()));
  }

  /** The end of a prefix that usually fits into one entry, with the extents that it replaces. */
  private long prefixEnd() {
    int limit = c.budget() / 2;
    long end = m.sourceOffset() + m.length();
    List<ExtentRow> first = new ExtentView(c).current(source(), m.sourceOffset(), end, limit);
    return first.size() < limit ? end : first.getLast().offset();
  }

  /** Gives the file a page of the source's extents. The command cannot be refused afterwards. */
  public Cloned copy(InodeRow file, ExtentView.Page page) {
    long length = page.end() - m.sourceOffset();
    if (length == 0) {
      return new Cloned(file.attr(), 0);
    }
    c.accept();
    c.oldRows().migrateRange(source(), m.sourceOffset(), page.end(), Integer.MAX_VALUE);
    ExtentEditor editor = ExtentEditor.next(c, file.attr());
    editor.punch(m.offset(), m.offset() + length);
    for (ExtentRow extent : page.extents()) {
      c.chunkChanges().putChunkEntry(c.entryOf(extent).asCloned());
      editor.write(
          extent.withRange(extent.offset() - m.sourceOffset() + m.offset(), extent.length()));
    }
    Attr attr =
        Attrs.content(file.attr(), Math.max(file.attr().size(), m.offset() + length), 0, c.nowNs());
    c.putAttr(file, attr);
    return new Cloned(attr, length);
  }

  /** The inode that has the extents, also if the source is in a snapshot. */
  private long source() {
    return SnapshotIds.inode(m.source());
  }
}
