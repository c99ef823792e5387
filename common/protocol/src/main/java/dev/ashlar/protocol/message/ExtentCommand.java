package dev.ashlar.protocol.message;

import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Commands that edit extent maps.
 *
 * <p>A writer stages chunks in <em>slots</em>: non-negative numbers of its own choice, which travel
 * as {@link ChunkPlace#index} and {@link CommittedChunk#index} and say nothing about file offsets.
 * A staged chunk stays until it is committed or discarded, its slot is reused, or the lease ends.
 */
public sealed interface ExtentCommand extends Command.Extension {
  /** Stands for the current version of a file. */
  long LATEST = -1;

  /** Most edits or moves in one command. A whole journal fits into one. */
  int MAX_EDITS = JournalFormat.MAX_RANGES;

  /** Most chunks committed by one command. */
  int MAX_CHUNKS = 4_096;

  /** Most edits or cloned extents that become visible in one atomic step. */
  int MAX_ATOMIC_EDITS = 262_144;

  /**
   * New chunks in {@code count} (up to 256) consecutive slots.
   *
   * @param policy the policy that the writer will encode with
   * @param useReserve the write frees space (compaction), so it may use the reserved capacity
   * @param avoidGroups placement groups that just failed the writer
   * @param groups empty from the client; the leader fills in one placement group per chunk
   */
  record Allocation(
      String policy,
      int firstSlot,
      int count,
      boolean useReserve,
      long[] avoidGroups,
      long[] groups) {
    public static final Allocation NONE = of("", 0, 0, false);

    public static Allocation of(String policy, int firstSlot, int count, boolean useReserve) {
      return new Allocation(policy, firstSlot, count, useReserve, new long[0], new long[0]);
    }

    public Allocation withGroups(long[] chosen) {
      return new Allocation(policy, firstSlot, count, useReserve, avoidGroups, chosen);
    }
  }

  /** Maps a file range to bytes of the chunk in {@code slot}, or makes it a hole. */
  record Edit(long offset, long length, int slot, long chunkOffset) {
    public static final int HOLE = -1;

    public static Edit hole(long offset, long length) {
      return new Edit(offset, length, HOLE, 0);
    }
  }

  /**
   * The bytes that a writer has not committed yet. They count against the quotas until its next
   * commit, or the end of its lease.
   *
   * @param replacedBytes how much existing data they will overwrite or replace
   */
  record Reservation(long bytes, long replacedBytes) {
    public static final Reservation NONE = new Reservation(0, 0);
  }

  /**
   * Stages chunks and discards others. Answered by {@link MasterReply.Allocated}, which near a
   * quota may have only the first chunk.
   *
   * @param reservation replaces the earlier one; if null, the masters estimate it
   * @param detour if not null, only a placement group with all of its disks will do. The leader
   *     answers CONFLICT if it has none. It does not log this field
   */
  @Tag(1000)
  @Needs(Privilege.WRITE_FILES)
  record AllocateChunks(
      long inode,
      long epoch,
      Allocation allocation,
      int[] discardSlots,
      @Nullable Reservation reservation,
      @Nullable Detour detour)
      implements ExtentCommand {

    public AllocateChunks(
        long inode,
        long epoch,
        Allocation allocation,
        int[] discardSlots,
        @Nullable Reservation reservation) {
      this(inode, epoch, allocation, discardSlots, reservation, null);
    }
  }

  /**
   * A writer's request for other disks, without which it would leave out a block.
   *
   * @param slowDisks the disks that the writer has recently found too slow; may be empty
   */
  record Detour(long[] slowDisks) {
    public static final int MAX_DISKS = 256;
  }

  /**
   * Stores one part of a commit that is too large for one command. Parts are numbered from 0;
   * sending a number again replaces that part. Answered by {@link MasterReply.Done}.
   */
  @Tag(1001)
  @Needs(Privilege.WRITE_FILES)
  record StageEdits(long inode, long epoch, int part, List<CommittedChunk> chunks, List<Edit> edits)
      implements ExtentCommand {}

  /**
   * The form of {@link CommitFiles} for one file that only old log entries contain. Publishes its
   * next version, or changes nothing. Edits apply in order, so later ones win; then the file is cut
   * or extended to {@code size}. A listed chunk that no extent refers to is deleted. Answered by
   * {@link ExtentReply.Committed}.
   *
   * @param baseVersion CONFLICT if the content changed after this version; {@link #LATEST} for any
   * @param parts how many {@link StageEdits} parts precede the chunks and edits given here
   * @param modifiedNs 0 for the time of the commit
   * @param link the name for a staged file, or {@link Command.Link#NONE}
   * @param release whether the lease ends
   * @param next chunks to stage afterwards; skipped without an error if they cannot be placed
   */
  @Tag(1002)
  @Needs(Privilege.WRITE_FILES)
  record CommitExtents(
      long inode,
      long epoch,
      long baseVersion,
      int parts,
      List<CommittedChunk> chunks,
      List<Edit> edits,
      long size,
      long modifiedNs,
      Command.Link link,
      boolean release,
      Allocation next)
      implements ExtentCommand {}

  /**
   * Makes a range of the leased file share the chunks and holes of a range of {@code source}, as a
   * new version. The file grows to cover the range; bytes past the source's end count as a hole.
   * The source needs no lease and may be the same file. Answered by {@link ExtentReply.Cloned}.
   *
   * @param sourceVersion a pinned version, or {@link #LATEST}
   * @param atomic true: the whole range, or TOO_LARGE beyond {@link #MAX_ATOMIC_EDITS} extents;
   *     false: a prefix of bounded cost, after which the caller sends the rest
   */
  @Tag(1003)
  @Needs(Privilege.WRITE_FILES)
  record CloneRange(
      long inode,
      long epoch,
      long offset,
      long source,
      long sourceVersion,
      long sourceOffset,
      long length,
      boolean atomic)
      implements ExtentCommand {}

  /** Bytes of a committed chunk that were copied to {@code toOffset} of the chunk in a slot. */
  record Move(
      long group,
      long chunk,
      long version,
      long chunkOffset,
      long length,
      int slot,
      long toOffset) {}

  /**
   * Points every extent that still refers to the copied bytes at the copy: in all files and all
   * pinned versions. Versions and times do not change. A move to another policy applies only to
   * files that have that policy, or to all if it is a narrow code with as much parity. Answered by
   * {@link ExtentReply.Relocated}.
   *
   * @param inode any file leased by the caller, usually unnamed, under which the chunks are staged
   */
  @Tag(1004)
  @Needs(Privilege.WRITE_FILES)
  record Relocate(long inode, long epoch, List<CommittedChunk> chunks, List<Move> moves)
      implements ExtentCommand {}

  /**
   * Sets the policy of a file, even one that is being written. Its data keeps the old encoding
   * until it is relocated. Answered by {@link MasterReply.AttrReply}.
   *
   * @param outgrown from feature level 8: if not empty, the file changes only if it has this
   *     policy, nobody has chosen it, and the new one is the default. If empty, the new policy
   *     counts as chosen
   */
  @Tag(1005)
  @Needs(Privilege.WRITE_FILES)
  record SetFilePolicy(long inode, String policy, String outgrown) implements ExtentCommand {
    public SetFilePolicy(long inode, String policy) {
      this(inode, policy, "");
    }
  }

  /** Like {@link SetFilePolicy}, also for a locked object, which cannot get less parity. */
  @Tag(4507)
  @Needs(Privilege.WRITE_ALL)
  record Transition(SetFilePolicy change) implements ExtentCommand {}

  /**
   * Keeps a staged file when its lease ends, so that its upload can be resumed. Answered by Done.
   *
   * @param name the name that it will get in the directory
   * @param source identifies the content
   * @param bytes the length of its committed prefix
   */
  @Tag(5500)
  @Needs(Privilege.WRITE_FILES)
  record KeepPart(long inode, long epoch, long directory, String name, String source, long bytes)
      implements ExtentCommand {}

  /**
   * Leases the part that this user has kept for a name, if it has this source, and else drops it.
   * Answered by {@link ExtentReply.Resumed} or Done.
   *
   * @param fences whether to take it from a writer that may be alive
   */
  @Tag(5501)
  @Needs(Privilege.WRITE_FILES)
  record ResumePart(long directory, String name, String source, int uid, boolean fences)
      implements ExtentCommand {}

  /**
   * Creates frozen files in the directory of the volumes, all or none. Each shows the latest
   * version of its source without a copy of the extents, and cannot be written. The command waits
   * until no source has a journal. It is answered by {@link MasterReply.Entries} in the order of
   * {@code files}.
   */
  @Tag(6500)
  @Needs(Privilege.WRITE_FILES)
  record Freeze(long directory, int uid, int gid, List<File> files) implements ExtentCommand {
    public static final int MAX_FILES = 64;

    /**
     * @param source a named file, which may be frozen or in a directory snapshot
     */
    public record File(long source, String name) {}

    /** The sources, without those beyond the limit. */
    public List<Long> sources() {
      return files.stream().limit(MAX_FILES).map(File::source).toList();
    }
  }

  /**
   * Gives the snapshot of a volume, even a locked one, the content of {@code source} as its next
   * version, and sets a volume attribute in the same step. It keeps its mtime. Fails with CONFLICT
   * if it has another version, a writer or a second name. It needs the master role, and is answered
   * by {@link MasterReply.AttrReply}.
   */
  @Tag(6501)
  @Needs(Privilege.MASTER)
  record ReplaceSnapshot(long inode, long expectedVersion, long source, CommitFiles.Xattr xattr)
      implements ExtentCommand {}

  /**
   * Removes reserved names, all or none, each under the rules of {@link Command.Unlink}. It is
   * answered by the directory's {@link MasterReply.AttrReply}, whose version lets the sender go on
   * with further names.
   *
   * @param expectedVersion CONFLICT if an entry was added, removed or renamed after this version of
   *     the directory
   */
  @Tag(6502)
  @Needs(Privilege.WRITE_FILES)
  record UnlinkStoreFiles(long directory, long expectedVersion, List<String> names)
      implements ExtentCommand {
    public static final int MAX_NAMES = 16;

    /** The removals, without those beyond the limit. */
    public List<Command.Unlink> unlinks() {
      return names.stream()
          .limit(MAX_NAMES)
          .map(name -> new Command.Unlink(directory, name))
          .toList();
    }
  }
}
