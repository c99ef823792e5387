package dev.ashlar.master.state.content;

import dev.ashlar.master.state.extent.ExtentEditor;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.file.FileContents;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation.ContentChange;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.PendingEdits;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.RowChanges;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.IntToLongFunction;

/** Checks and applies the edits of a file's extent map that a command lists. */
public final class ExtentEdits {
  /** The most {@link ExtentCommand.StageEdits} parts of one commit. */
  public static final int MAX_PARTS = 256;

  private ExtentEdits() {}

  /**
   * Accepts the command, and creates the next version of a file within this log entry.
   *
   * @param edits all edits of the change, which have been checked
   */
  public static void apply(
      Changes c,
      InodeRow file,
      ContentChange change,
      List<Edit> edits,
      Map<Integer, ChunkRow> chunks) {
    Attr old = file.attr();
    long size = change.size();
    boolean ofLevel1 = ContentChanges.isOfLevel1(change);
    if (ofLevel1) {
      FileContents.stagedPastEnd(c, old, size, Integer.MAX_VALUE)
          .forEach(new Staging(c)::dropStaged);
    }
    c.accept();
    if (c.has(OldLevel.EXTENTS)) {
      ExtentEditor editor = ExtentEditor.next(c, old);
      for (Edit edit : edits) {
        if (edit.slot() == Edit.HOLE) {
          editor.punch(edit.offset(), edit.offset() + edit.length());
        } else if (edit.offset() < size) {
          editor.write(extent(edit, chunks).clip(0, size));
        }
      }
      editor.punch(size, old.size());
    } else {
      c.oldRows().resize(old, size);
    }
    c.putAttr(
        file,
        ofLevel1
            ? Attrs.content(old, size, change.modifiedNs(), c.nowNs())
            : nextVersion(c, old, size, change.modifiedNs()));
  }

  public static ExtentRow extent(Edit edit, Map<Integer, ChunkRow> chunks) {
    ChunkRow chunk = Objects.requireNonNull(chunks.get(edit.slot()));
    return ExtentRow.of(edit.offset(), edit.length(), chunk, edit.chunkOffset());
  }

  /**
   * The attributes after a commit or a fold. Journaled writes have been durable and visible since
   * their fsync, so they keep the ctime that the writer has reported since then.
   */
  public static Attr nextVersion(Changes c, Attr file, long size, long modifiedNs) {
    boolean folded = c.bytes(Table.WRITER_VERSIONS.key(file.inode())) != null;
    if (c.level() < OldLevel.NODE_QUERIES
        || modifiedNs == 0
        || (!folded && Journals.openOf(c, file.inode()) == null)) {
      return Attrs.content(file, size, modifiedNs, c.nowNs());
    }
    long changedNs =
        folded && modifiedNs == file.modifiedNs()
            ? file.changedNs()
            : Math.max(
                file.changedNs() + 1,
                Math.min(modifiedNs, c.nowNs() + RowChanges.MAX_CLOCK_LEAD_NS));
    return Attrs.content(file, size, file.version() + 1, modifiedNs, changedNs);
  }

  /** Removes the staged parts of a commit, and returns them joined with its last one. */
  public static PendingEdits takeParts(Changes c, long inode, int parts, PendingEdits last) {
    List<CommittedChunk> chunks = new ArrayList<>();
    List<Edit> edits = new ArrayList<>();
    for (int i = 0; i <= parts; i++) {
      PendingEdits part = i == parts ? last : part(c, inode, i);
      chunks.addAll(part.chunks());
      edits.addAll(part.edits());
      requireCount(
          Math.max(edits.size(), chunks.size()),
          ExtentCommand.MAX_ATOMIC_EDITS,
          "changed ranges in one commit");
    }
    new LeaseTable(c).dropPendingEdits(inode);
    return new PendingEdits(chunks, edits);
  }

  public static void requireVersion(Tables t, Attr file, long base) {
    long written = Journals.writtenVersion(t, file);
    if (base != ExtentCommand.LATEST && (base < written || base > file.version())) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          Inodes.path(t, file.inode())
              + ": the commit is based on version "
              + base
              + ", but the file is at version "
              + file.version());
    }
  }

  /** A file may keep a size that its former policy allowed. */
  public static void requireSize(Attr file, long size) {
    if (size < 0 || size > file.size()) {
      FileContents.requireValidSize(size, Inodes.policy(file.policy()));
    }
  }

  public static void requireEdits(List<Edit> edits, Map<Integer, ChunkRow> chunks) {
    edits.forEach(edit -> requireEdit(edit, lengths(chunks)));
  }

  static void requireEdit(Edit edit, IntToLongFunction chunkLengths) {
    ExtentView.requireRange(edit.offset(), edit.length());
    if (edit.slot() != Edit.HOLE) {
      requireInside(chunkLengths, edit.slot(), edit.chunkOffset(), edit.length());
    }
  }

  public static IntToLongFunction lengths(Map<Integer, ChunkRow> chunks) {
    return slot -> {
      ChunkRow chunk = chunks.get(slot);
      return chunk == null ? 0 : chunk.storedLength();
    };
  }

  public static void requireInside(
      IntToLongFunction chunkLengths, int slot, long offset, long length) {
    if (offset < 0 || length < 1 || offset > chunkLengths.applyAsLong(slot) - length) {
      throw new Refusal(
          ErrorCode.INVALID,
          "The command lists no chunk in slot "
              + slot
              + " that has "
              + length
              + " bytes at offset "
              + offset);
    }
  }

  public static void requireCommandSize(List<CommittedChunk> chunks, List<?> ranges) {
    requireCount(chunks.size(), ExtentCommand.MAX_CHUNKS, "chunks in one command");
    requireCount(ranges.size(), ExtentCommand.MAX_EDITS, "ranges in one command");
  }

  public static void requireCount(int count, int max, String items) {
    if (count < 0 || count > max) {
      throw new Refusal(
          count < 0 ? ErrorCode.INVALID : ErrorCode.TOO_LARGE,
          "The number of " + items + " must be 0 to " + max + ", not " + count);
    }
  }

  public static PendingEdits part(Tables t, long inode, int number) {
    PendingEdits part = t.get(PendingEdits.class, Table.PENDING_EDITS.key(inode, number));
    if (part == null) {
      throw new Refusal(ErrorCode.INVALID, "Part " + number + " of the commit was not sent");
    }
    return part;
  }
}
