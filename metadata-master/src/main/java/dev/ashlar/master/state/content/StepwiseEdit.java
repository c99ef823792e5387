package dev.ashlar.master.state.content;

import dev.ashlar.master.state.access.CommandGuard;
import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.extent.ChunkHolder;
import dev.ashlar.master.state.extent.ExtentEditor;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.extent.VersionScan;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.FileContents;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.ChangeLog;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.Continuation.ContentChange;
import dev.ashlar.master.state.table.Continuation.Kind;
import dev.ashlar.master.state.table.Continuation.Phase;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.ExtentRows.PendingEdits;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Builds the next version of a file over several log entries, and then switches to it.
 *
 * <pre>
 * MIGRATE       converts the level-1 rows of the file and the source
 * CHECK_CHUNKS  changes nothing, so that the writer can replace a chunk that is refused
 * ADOPT_CHUNKS  commits the chunks into a {@link ChunkHolder}, which is the source of the edits
 * CHECK_EDITS   the last phase that can fail, and that needs the lease
 * APPLY         punches the range of each edit, and copies the source's extents into it
 * TRIM          punches the range past the new size
 * </pre>
 *
 * <p>The edits carry the next version number, so readers see the old content until the last step
 * updates the inode. Meanwhile the file gets no other change and no new lease. If the file is
 * deleted, the partial version is purged with it.
 */
public final class StepwiseEdit {
  private static final byte[] START = {};

  private final Changes c;
  private final LeaseTable leases;
  private final DirectoryEntries names;
  private final Commits commits;
  private final ContentChange change;
  private final long inode;
  private final long source;
  private final long sourceVersion;
  private Phase phase;
  private int part;
  private int index;
  private byte[] cursor;

  private StepwiseEdit(Changes c, Continuation.EditFile continuation) {
    this.c = c;
    leases = new LeaseTable(c);
    names = new DirectoryEntries(c);
    commits = new Commits(c);
    change = continuation.change();
    inode = change.inode();
    source = continuation.source();
    sourceVersion = continuation.sourceVersion();
    phase = continuation.phase();
    part = continuation.part();
    index = continuation.index();
    cursor = continuation.cursor();
  }

  /** Starts a continuation unless the change fits into this entry; returns whether it did. */
  public static boolean startIfLarge(Changes c, Attr file, ContentChange change) {
    if (ContentChanges.tryReserve(c, file, change)) {
      return false;
    }
    start(c, change, ChunkHolder.create(c), ChunkHolder.VERSION);
    return true;
  }

  public static void start(Changes c, ContentChange change, long source, long sourceVersion) {
    c.put(Table.EDITED_FILES.key(change.inode()), new byte[0]);
    c.put(Table.PINNED_MAPS.key(source, change.inode()), new byte[0]);
    c.continueLater(
        new Continuation.EditFile(change, source, sourceVersion, Phase.MIGRATE, 0, 0, START));
  }

  /** Replaces a snapshot, within this entry if the budget allows. */
  static Message replace(Changes c, ContentChange change, long source, long sourceVersion) {
    Message reply = resume(c, beginReplacing(c, change, source, sourceVersion));
    return reply != null ? reply : new MasterReply.Done();
  }

  /** Returns the first step of a replacement. */
  static Continuation.EditFile beginReplacing(
      Changes c, ContentChange change, long source, long sourceVersion) {
    c.put(Table.EDITED_FILES.key(change.inode()), new byte[] {1});
    c.put(Table.PINNED_MAPS.key(source, change.inode()), new byte[0]);
    return new Continuation.EditFile(change, source, sourceVersion, Phase.MIGRATE, 0, 0, START);
  }

  /** Does the next step. Returns the reply after the last, unless it is stored already. */
  public static @Nullable Message resume(Changes c, Continuation.EditFile continuation) {
    return new StepwiseEdit(c, continuation).step();
  }

  private @Nullable Message step() {
    Message reply;
    try {
      if (isCommit() && (phase.compareTo(Phase.APPLY) < 0 || c.inode(inode) == null)) {
        leases.requireHeld(inode, change.epoch(), c.owner().client());
      }
      InodeRow file = Inodes.existing(c, inode);
      if (!advance(file.attr())) {
        c.continueLater(
            new Continuation.EditFile(change, source, sourceVersion, phase, part, index, cursor));
        return null;
      }
      reply = publish(file);
    } catch (Refusal refusal) {
      reply = c.reply(refusal);
    }
    c.delete(Table.EDITED_FILES.key(inode));
    c.delete(Table.PINNED_MAPS.key(source, inode));
    boolean published = !(reply instanceof ErrorReply);
    if ((published && isCommit()) || c.lease(inode) == null) {
      leases.dropPendingEdits(inode);
    }
    if (c.lease(inode) == null) {
      new LeaseTable(c).passOn(inode);
    }
    if (published) {
      ChangeLog.recordContent(c, writer(), inode, names.takeChanges());
    }
    return change.kind() == Kind.SMALL_FILE ? null : reply;
  }

  private boolean isCommit() {
    return change.kind() == Kind.COMMIT
        || change.kind() == Kind.COMMIT_EXTENTS
        || change.kind() == Kind.COMMIT_FILES;
  }

  private boolean sharesChunks() {
    return change.kind() == Kind.CLONE || change.kind() == Kind.REPLACE;
  }

  private long writer() {
    LeaseOwner lease = c.leaseOwner(change.epoch());
    return lease != null ? lease.client() : c.owner().client();
  }

  /** Returns whether the new version is complete. */
  private boolean advance(Attr file) {
    for (Phase next : EnumSet.range(phase, Phase.TRIM)) {
      phase = next;
      if (!complete(file)) {
        return false;
      }
      part = 0;
    }
    return true;
  }

  /** Works on the current phase, and returns false if the budget runs out. */
  private boolean complete(Attr file) {
    return switch (phase) {
      case MIGRATE -> migrate(inode) && migrate(source);
      case CHECK_CHUNKS -> forEach(PendingEdits::chunks, chunk -> once(() -> check(file, chunk)));
      case ADOPT_CHUNKS -> forEach(PendingEdits::chunks, chunk -> once(() -> adopt(file, chunk)));
      case CHECK_EDITS -> forEach(PendingEdits::edits, edit -> once(() -> check(edit)));
      case APPLY -> edit(file, editor -> forEach(PendingEdits::edits, edit -> apply(editor, edit)));
      case TRIM ->
          edit(file, editor -> editor.punchWithinBudget(change.size(), file.size()))
              && dropStaged(file);
    };
  }

  private boolean migrate(long file) {
    while (c.budget() > 0) {
      if (c.oldRows().migrateRange(file, 0, Long.MAX_VALUE, c.budget()) == 0) {
        return true;
      }
    }
    return false;
  }

  /** Continues with the chunks or edits of all parts. The action returns whether it finished. */
  private <T> boolean forEach(Function<PendingEdits, List<T>> select, Predicate<T> action) {
    for (; part <= change.parts(); part++, index = 0) {
      if (c.budget() == 0) {
        return false;
      }
      List<T> items =
          select.apply(part == change.parts() ? change.last() : ExtentEdits.part(c, inode, part));
      for (; index < items.size(); index++) {
        if (c.budget() == 0 || !action.test(items.get(index))) {
          return false;
        }
      }
      c.spend(1);
    }
    return true;
  }

  private boolean once(Runnable action) {
    c.spend(1);
    action.run();
    return true;
  }

  private Commits.Accepted check(Attr file, CommittedChunk chunk) {
    return change.kind() == Kind.COMMIT
        ? commits.check(
            inode, change.epoch(), change.size(), LeaseTable.writerPolicy(c, file), chunk)
        : commits.checkNew(change.stagedUnder(), change.epoch(), chunk);
  }

  private void adopt(Attr file, CommittedChunk chunk) {
    Commits.Accepted accepted = check(file, chunk);
    var _ = commits.adopt(inode, change.stagedUnder(), accepted);
    ChunkHolder.add(c, source, chunk.index(), accepted.row());
  }

  private void check(Edit edit) {
    if (!sharesChunks()) {
      ExtentEdits.requireEdit(edit, slot -> ChunkHolder.length(c, source, slot));
    }
  }

  /** Runs an edit, preserving the packed flag. */
  private boolean edit(Attr file, Predicate<ExtentEditor> action) {
    ExtentEditor editor = ExtentEditor.next(c, file);
    boolean packed = map().packed();
    boolean finished = action.test(editor);
    c.fileMaps().put(inode, map().withPacked(packed));
    return finished;
  }

  private FileMap map() {
    return Objects.requireNonNull(c.fileMap(inode));
  }

  private boolean apply(ExtentEditor editor, Edit edit) {
    long end = Math.min(edit.offset() + edit.length(), change.size());
    if (cursor.length == 0 && !editor.punchWithinBudget(edit.offset(), end)) {
      return false;
    }
    if (edit.slot() == Edit.HOLE || edit.offset() >= end) {
      c.spend(1);
      return true;
    }
    long from = ChunkHolder.offset(edit.slot()) + edit.chunkOffset();
    VersionScan scan = new VersionScan(c, source, sourceVersion, from, from + end - edit.offset());
    cursor =
        scan.resume(
            cursor,
            extent -> {
              if (sharesChunks()) {
                c.chunkChanges().putChunkEntry(c.entryOf(extent).asCloned());
              }
              editor.write(
                  extent.withRange(extent.offset() - from + edit.offset(), extent.length()));
            });
    return cursor.length == 0;
  }

  private boolean dropStaged(Attr file) {
    if (!ContentChanges.isOfLevel1(change)) {
      return true;
    }
    List<Found<StagedRow>> staged = FileContents.stagedPastEnd(c, file, change.size(), c.budget());
    staged.forEach(new Staging(c)::dropStaged);
    c.spend(staged.size());
    return c.budget() > 0;
  }

  /** Switches to the new version. If naming the file fails, its content stays unreachable. */
  private Message publish(InodeRow file) {
    Attr attr = ExtentEdits.nextVersion(c, file.attr(), change.size(), change.modifiedNs());
    if (change.kind() == Kind.REPLACE) {
      long modifiedNs = file.attr().modifiedNs();
      attr = Attrs.content(attr, attr.size(), attr.version(), modifiedNs, attr.changedNs());
      Objects.requireNonNull(change.name())
          .xattrs()
          .forEach(xattr -> new Attributes(c).store(inode, xattr.name(), xattr.value()));
    }
    c.putAttr(file, attr);
    for (ExtentRow first : new ExtentView(c).current(inode, 0, 1, 1)) {
      if (first.born() == attr.version()) {
        c.fileMaps().put(inode, map().withPacked(c.entryOf(first).pack() != 0));
      }
    }
    return switch (change.kind()) {
      case TRUNCATE -> new MasterReply.AttrReply(attr);
      // Only ReplaceSnapshot, which always sets an attribute, asks for the file.
      case REPLACE ->
          Objects.requireNonNull(change.name()).xattrs().isEmpty()
              ? new MasterReply.Done()
              : new MasterReply.AttrReply(attr);
      case CLONE -> new ExtentReply.Cloned(attr, change.last().edits().getFirst().length());
      case COMMIT, SMALL_FILE, COMMIT_EXTENTS, COMMIT_FILES, COMMIT_PACK ->
          ContentChanges.reply(c, change.kind(), finishCommit(), List.of());
      case FOLD -> {
        Journals.end(c, Objects.requireNonNull(Journals.openOf(c, inode)));
        yield new MasterReply.Done();
      }
    };
  }

  private Attr finishCommit() {
    FileNamer namer = new FileNamer(c, names);
    CommitFiles.Name name = change.name();
    if (name != null) { // the directory may have changed since the first entry
      CommandGuard guard = CommandGuard.ifRestricted(c, c.owner().client());
      if (guard != null) {
        guard.checkName(name);
      }
      namer.check(Inodes.existing(c, inode), name, change.release());
    }
    return namer.finish(inode, name, change.release());
  }
}
