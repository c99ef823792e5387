package dev.ashlar.master.state.content;

import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.file.FileContents;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.log.JournalLogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation.ContentChange;
import dev.ashlar.master.state.table.Continuation.Kind;
import dev.ashlar.master.state.table.ExtentRows.PendingEdits;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Converts commits, truncations, clones and folds to one form, a {@link ContentChange}, and
 * estimates whether a change fits into one log entry.
 */
public final class ContentChanges {
  private ContentChanges() {}

  public static ContentChange of(
      Kind kind,
      CommitFiles.Leased target,
      CommitFiles.File file,
      int parts,
      List<CommittedChunk> chunks) {
    return new ContentChange(
        kind,
        target.inode(),
        target.inode(),
        target.epoch(),
        parts,
        new PendingEdits(chunks, file.edits()),
        file.size(),
        file.modifiedNs(),
        file.name(),
        target.release());
  }

  /** Each chunk replaces the whole range of its index. */
  public static ContentChange of(Command.Commit m, Policy policy) {
    List<Edit> edits = new ArrayList<>();
    for (CommittedChunk chunk : m.chunks()) {
      Commits.requireWellFormed(m.size(), policy, chunk);
      long start = chunk.index() * policy.chunkBytes();
      edits.add(new Edit(start, chunk.length(), chunk.index(), 0));
      if (chunk.length() < policy.chunkBytes()) {
        edits.add(Edit.hole(start + chunk.length(), policy.chunkBytes() - chunk.length()));
      }
    }
    return new ContentChange(
        Kind.COMMIT,
        m.inode(),
        m.inode(),
        m.epoch(),
        0,
        new PendingEdits(m.chunks(), edits),
        m.size(),
        m.modifiedNs(),
        nameOf(m.link()),
        m.release());
  }

  public static ContentChange of(Command.Truncate m) {
    return withoutChunks(Kind.TRUNCATE, m.inode(), m.epoch(), List.of(), m.size(), m.modifiedNs());
  }

  /** The first {@code length} bytes of a clone. Its edit has the source offset as chunk offset. */
  public static ContentChange of(ExtentCommand.CloneRange m, Attr file, long length) {
    List<Edit> edits = List.of(new Edit(m.offset(), length, 0, m.sourceOffset()));
    return withoutChunks(
        Kind.CLONE, m.inode(), m.epoch(), edits, Math.max(file.size(), m.offset() + length), 0);
  }

  public static ContentChange of(ExtentCommand.ReplaceSnapshot m, InodeRow file, long size) {
    return replacement(file, List.of(new Edit(0, size, 0, 0)), size, List.of(m.xattr()));
  }

  static ContentChange thawing(InodeRow frozen) {
    long size = frozen.attr().size();
    return replacement(frozen, List.of(new Edit(0, size, 0, 0)), size, List.of());
  }

  static ContentChange emptying(InodeRow snapshot) {
    return replacement(snapshot, List.of(), 0, List.of());
  }

  private static ContentChange replacement(
      InodeRow file, List<Edit> edits, long size, List<CommitFiles.Xattr> xattrs) {
    long inode = file.attr().inode();
    return new ContentChange(
        Kind.REPLACE,
        inode,
        inode,
        0,
        0,
        new PendingEdits(List.of(), edits),
        size,
        0,
        new CommitFiles.Name(
            file.parent(), List.of(), 0, file.name(), CommitFiles.Condition.ANY, xattrs),
        false);
  }

  public static ContentChange of(Journals.JournalRow journal, JournalLogCommand.FoldedContent m) {
    return new ContentChange(
        Kind.FOLD,
        journal.inode(),
        journal.stagingInode(),
        journal.epoch(),
        0,
        new PendingEdits(m.chunks(), m.edits()),
        m.size(),
        m.modifiedNs(),
        null,
        false);
  }

  private static ContentChange withoutChunks(
      Kind kind, long inode, long epoch, List<Edit> edits, long size, long modifiedNs) {
    return new ContentChange(
        kind,
        inode,
        inode,
        epoch,
        0,
        new PendingEdits(List.of(), edits),
        size,
        modifiedNs,
        null,
        false);
  }

  /**
   * Whether the command dates from level 1. It drops the chunks that are staged past a lower end.
   */
  static boolean isOfLevel1(ContentChange change) {
    return change.kind() == Kind.COMMIT || change.kind() == Kind.TRUNCATE;
  }

  /** Charges the budget for a change if all of it fits; otherwise returns false. */
  public static boolean tryReserve(Changes c, Attr file, ContentChange change) {
    if (!c.has(OldLevel.ENTRY_BUDGET)) {
      return true;
    }
    List<Edit> edits = change.last().edits();
    int left = c.budget() - Math.max(edits.size(), change.last().chunks().size());
    if (change.parts() > 0 || left < 0) {
      return false;
    }
    left -= migrationCost(c, file.inode(), left + 1);
    if (isOfLevel1(change)) {
      left -= FileContents.stagedPastEnd(c, file, change.size(), left + 1).size();
    }
    ExtentView view = new ExtentView(c);
    left -= view.current(file.inode(), change.size(), file.size(), left + 1).size();
    for (int i = 0; i < edits.size() && left >= 0; i++) {
      Edit edit = edits.get(i);
      long end = Math.min(file.size(), edit.offset() + edit.length());
      left -= view.current(file.inode(), edit.offset(), end, left + 1).size();
    }
    if (left >= 0) {
      c.spend(c.budget() - left);
    }
    return left >= 0;
  }

  /** The rows of level 1 that a file has, counted up to about {@code limit}. */
  static int migrationCost(Tables t, long inode, int limit) {
    return t.slice(inode) != null
        ? Command.CommitPack.MAX_FILES
        : t.keys(Table.CHUNKS.key(inode), limit).size();
  }

  /** The name that an old command gives, if any. */
  public static @Nullable Name nameOf(Command.Link link) {
    return link.parent() == 0 ? null : Name.of(link.parent(), link.name(), link.replace());
  }

  /** The reply to the commit of one file, in the form that the sender's command expects. */
  public static MasterReply reply(Changes c, Kind kind, Attr attr, List<ChunkPlace> next) {
    return switch (kind) {
      case COMMIT_FILES -> FilesCommitted.of(attr, new ExtentView(c).usage(attr), next);
      case COMMIT_EXTENTS -> new ExtentReply.Committed(attr, new ExtentView(c).usage(attr), next);
      default -> new MasterReply.AttrReply(attr);
    };
  }
}
