package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The rest of a command that needs more work than one entry of the Raft log may do (its
 * <i>budget</i>). Each later entry deletes the row, does one step, and stores a new row if work
 * remains. Fields may only be appended.
 */
public sealed interface Continuation {
  /**
   * The command whose reply waits for a continuation: a client's, or with client 0 the fold of the
   * journal {@code seq}.
   */
  record Owner(long client, long seq) {
    /** No reply waits. */
    public static final Owner NONE = new Owner(0, 0);

    public byte[] prefix() {
      return Table.CONTINUATIONS.key(client, seq);
    }
  }

  /** A continuation and the sender of its command, unless that is a master. */
  record Row(Continuation continuation, @Nullable Caller caller) {}

  /** The command behind a {@link ContentChange}, which decides its checks and its reply. */
  enum Kind {
    COMMIT_EXTENTS,
    COMMIT,
    TRUNCATE,
    CLONE,
    SMALL_FILE,
    FOLD,
    COMMIT_FILES,
    COMMIT_PACK,
    REPLACE
  }

  /**
   * The next version of a file.
   *
   * @param stagedUnder the inode that the chunks are staged under, with {@code epoch}
   * @param parts the number of rows in PENDING_EDITS that precede {@code last}
   * @param name for REPLACE, the present name with the attributes to set
   */
  record ContentChange(
      Kind kind,
      long inode,
      long stagedUnder,
      long epoch,
      int parts,
      ExtentRows.PendingEdits last,
      long size,
      long modifiedNs,
      CommitFiles.@Nullable Name name,
      boolean release) {}

  /** The phases of an {@link EditFile}, in order. */
  enum Phase {
    MIGRATE,
    CHECK_CHUNKS,
    ADOPT_CHUNKS,
    CHECK_EDITS,
    APPLY,
    TRIM
  }

  /**
   * Builds the next version of a file from a version of {@code source}.
   *
   * @param index the next chunk or edit in the part
   * @param cursor the next source row of that edit; empty until its target range is a hole
   */
  @Tag(1)
  record EditFile(
      ContentChange change,
      long source,
      long sourceVersion,
      Phase phase,
      int part,
      int index,
      byte[] cursor)
      implements Continuation {}

  /**
   * Repoints extents.
   *
   * @param holder the hidden file that keeps the targets alive
   * @param slots the slot of each target
   * @param cursor the next reference to the source chunk of the first move; empty for the first
   */
  @Tag(2)
  record Relocate(
      long holder,
      int[] slots,
      List<Rows.ChunkRow> targets,
      List<ExtentCommand.Move> moves,
      byte[] cursor,
      long movedBytes)
      implements Continuation {}

  /** Drops the chunks that were staged under an ended lease, from a slot on. */
  @Tag(3)
  record DropStaged(long inode, long epoch, int slot) implements Continuation {}

  /** Drops the holds and locks of an ended client lease. */
  @Tag(4)
  record DropHoldsAndLocks(long clientLease) implements Continuation {}

  /** Closes the leases of an ended session. */
  @Tag(5)
  record CloseLeases(long client) implements Continuation {}

  /** Deletes the rows that have a prefix. */
  @Tag(6)
  record DeleteRows(byte[] prefix) implements Continuation {}

  /** Drops the history of a deleted snapshot, and queues the files whose data it kept. */
  @Tag(7)
  record SweepSnapshot(long id) implements Continuation {}

  /** Releases the chunks of an ended backup pin. */
  @Tag(8)
  record SweepPin(long id) implements Continuation {}

  /**
   * Commits the files of a pack.
   *
   * @param kind COMMIT_FILES or SMALL_FILE; or COMMIT_PACK, which never continues
   * @param holder the hidden file that keeps the chunk alive; 0 in the first entry
   * @param files those that have no outcome in {@code done} yet
   */
  @Tag(9)
  record CommitPack(
      Kind kind,
      long holder,
      int slot,
      Rows.@Nullable ChunkRow chunk,
      List<CommitFiles.File> files,
      ExtentReply.FilesCommitted done)
      implements Continuation {}

  /**
   * Gives the files of a volume's snapshots its present name, or deletes them with the volume.
   *
   * @param after the last snapshot that is done
   */
  @Tag(8000)
  record MoveSnapshots(long volume, long after) implements Continuation {}
}
