package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;

/**
 * A metadata change requested by a client, applied exactly once through one Raft entry. The client
 * leaves fields marked "leader fills" empty. Names follow the rules of {@link
 * dev.ashlar.protocol.FileNames}.
 */
public sealed interface Command {
  /** Commands that are declared in other files. */
  sealed interface Extension extends Command
      permits AttachmentCommand,
          CommitFiles,
          ExtentCommand,
          JournalCommand,
          ObjectCommand,
          PosixCommand,
          StoreCommand,
          TreeCommand,
          VolumeCommand {}

  /**
   * A client's first command: creates the session that deduplicates its retries. Answered by {@link
   * MasterReply.Done}.
   */
  @Tag(1)
  @Needs(Privilege.READ_FILES)
  record OpenSession(String host) implements Command {}

  /**
   * A client's last command: releases its leases and discards its stored results. Answered by Done.
   */
  @Tag(2)
  @Needs(Privilege.READ_FILES)
  record CloseSession() implements Command {}

  /** Answered by {@link MasterReply.AttrReply}. */
  @Tag(3)
  @Needs(Privilege.WRITE_FILES)
  record Mkdir(long parent, String name, int mode, int uid, int gid) implements Command {}

  /**
   * Makes an empty file that is visible at once and leased to the caller; without {@code exclusive}
   * an existing file is opened. Answered by {@link MasterReply.Opened}.
   *
   * @param policy text form, or empty to inherit from the directory or else the cluster
   */
  @Tag(4)
  @Needs(Privilege.WRITE_FILES)
  record Create(
      long parent, String name, int mode, int uid, int gid, boolean exclusive, String policy)
      implements Command {}

  /**
   * Makes a file without a name, leased to the caller, that nobody sees until {@link CommitFiles}
   * names it; it vanishes with its lease. Answered by Opened; with {@code chunks} > 0 the first
   * chunks are allocated in the same step.
   *
   * @param policyParent directory whose policy it inherits if {@code policy} is empty
   * @param groups leader fills: placement group of each of the chunks
   */
  @Tag(5)
  @Needs(Privilege.WRITE_FILES)
  record Stage(
      long policyParent, int mode, int uid, int gid, String policy, int chunks, long[] groups)
      implements Command {}

  /**
   * Acquires a file's write lease. LEASE_LOST names the holder if there is one. Answered by Opened.
   */
  @Tag(6)
  @Needs(Privilege.WRITE_FILES)
  record AcquireLease(long inode) implements Command {}

  /**
   * Stages chunks from index {@code first} on. Unless {@code fresh} is set, a committed chunk gets
   * its next version on the same group; otherwise the leader picks a group for a new chunk. A
   * staged chunk already there is dropped. Answered by {@link MasterReply.Allocated}.
   *
   * @param avoidGroups groups that just failed the client
   * @param groups leader fills
   */
  @Tag(7)
  @Needs(Privilege.WRITE_FILES)
  record Allocate(
      long inode,
      long epoch,
      int first,
      int count,
      boolean fresh,
      long[] avoidGroups,
      long[] groups)
      implements Command {}

  /**
   * The forerunner of {@link CommitFiles}, which only old log entries contain. Moves the file and
   * all these chunks to their next version at once; refused entirely if the writer's lease, epoch,
   * versions or groups are out of date. Answered by AttrReply.
   *
   * @param size new size of the file
   * @param link if parent is not 0: also give the (staged) file this name, replacing a file of that
   *     name if {@code replace}
   * @param release also release the lease
   */
  @Tag(8)
  @Needs(Privilege.WRITE_FILES)
  record Commit(
      long inode,
      long epoch,
      List<CommittedChunk> chunks,
      long size,
      long modifiedNs,
      Link link,
      boolean release)
      implements Command {}

  /** A name for a staged file. */
  record Link(long parent, String name, boolean replace) {
    public static final Link NONE = new Link(0, "", false);
  }

  /**
   * Creates many small files at once, where {@link CommitFiles} is not available. Their bytes are
   * concatenated in the only chunk of a staged file, which becomes a {@link FileType#PACK}: it has
   * no name and is deleted with its last file. Each file succeeds or fails separately; all fail
   * only if the chunk cannot be committed. Answered by {@link MasterReply.Packed}.
   *
   * @param inode the staged file, whose lease ends; 0 if all files are empty
   * @param chunks its chunk 0; empty if inode is 0
   * @param moves files whose bytes were copied here from other packs
   * @param next whether to stage another one-chunk file of the same policy in the same step;
   *     skipped if it cannot be placed
   * @param groups leader fills: the placement group of that chunk
   */
  @Tag(19)
  @Needs(Privilege.WRITE_FILES)
  record CommitPack(
      long inode,
      long epoch,
      List<CommittedChunk> chunks,
      List<PackedFile> files,
      List<PackedMove> moves,
      boolean next,
      long[] groups)
      implements Command {
    /** The maximum number of files and moves in one command, which bounds its duration. */
    public static final int MAX_FILES = 1_000;
  }

  /**
   * A file of {@code length} bytes from {@code offset} of the pack, see {@link Stage} and {@link
   * Commit} for the rest. CONFLICT if its policy would not be the pack's.
   */
  record PackedFile(
      Link link,
      int mode,
      int uid,
      int gid,
      String policy,
      long offset,
      long length,
      long modifiedNs) {}

  /**
   * Moves a file's bytes to {@code offset} of this pack. Ignored unless the file still consists of
   * at most {@code length} bytes at {@code fromOffset} of pack {@code from}.
   */
  record PackedMove(long inode, long from, long fromOffset, long length, long offset) {}

  /** Releases the lease and drops the chunks staged under it. Answered by Done. */
  @Tag(9)
  @Needs(Privilege.WRITE_FILES)
  record ReleaseLease(long inode, long epoch) implements Command {}

  /**
   * Truncates a file or extends it with zeros. {@code epoch} is 0 if the caller holds no lease, and
   * then no other client may hold one. Answered by AttrReply.
   */
  @Tag(10)
  @Needs(Privilege.WRITE_FILES)
  record Truncate(long inode, long epoch, long size, long modifiedNs) implements Command {}

  /** Answered by Done. */
  @Tag(11)
  @Needs(Privilege.WRITE_FILES)
  record Unlink(long parent, String name) implements Command {}

  /** Answered by Done. */
  @Tag(12)
  @Needs(Privilege.WRITE_FILES)
  record Rmdir(long parent, String name) implements Command {}

  /**
   * Atomic, over an existing target too unless {@code noReplace}; {@code exchange} swaps the two.
   * Answered by Done.
   */
  @Tag(13)
  @Needs(Privilege.WRITE_FILES)
  record Rename(
      long parent, String name, long newParent, String newName, boolean noReplace, boolean exchange)
      implements Command {}

  /** Answered by AttrReply. */
  @Tag(14)
  @Needs(Privilege.WRITE_FILES)
  record Symlink(long parent, String name, String target, int uid, int gid) implements Command {}

  /** Another name for a file. Answered by AttrReply. */
  @Tag(15)
  @Needs(Privilege.WRITE_FILES)
  record HardLink(long inode, long parent, String name) implements Command {}

  /** Sets what {@code mask} names; times are ns since 1970. Answered by AttrReply. */
  @Tag(16)
  @Needs(Privilege.WRITE_FILES)
  record SetAttr(long inode, int mask, int mode, int uid, int gid, long accessedNs, long modifiedNs)
      implements Command {
    public static final int MODE = 1;
    public static final int UID = 2;
    public static final int GID = 4;
    public static final int ACCESSED = 8;
    public static final int MODIFIED = 16;
  }

  /**
   * Extended attribute, name up to 255 bytes, value up to 64 KiB. {@code ashlar.policy} on a
   * directory sets the policy of files made in it later. Answered by Done.
   *
   * @param create fail with EXISTS if it is there
   * @param replace fail with NO_ATTRIBUTE if it is not
   */
  @Tag(17)
  @Needs(Privilege.WRITE_FILES)
  record SetXattr(long inode, String name, byte[] value, boolean create, boolean replace)
      implements Command {}

  /** Answered by Done. */
  @Tag(18)
  @Needs(Privilege.WRITE_FILES)
  record RemoveXattr(long inode, String name) implements Command {}

  /**
   * Creates an empty file without opening it. Answered by AttrReply.
   *
   * @param policy text form, or empty to inherit from the directory or else the cluster
   */
  @Tag(20)
  @Needs(Privilege.WRITE_FILES)
  record Mknod(long parent, String name, int mode, int uid, int gid, String policy)
      implements Command {}

  /**
   * Ends the write lease of a file as if it had expired. Does nothing if there is none. Answered by
   * Done.
   *
   * @param attribute if not empty, CONFLICT unless this extended attribute has the value {@code
   *     expected}
   */
  @Tag(3000)
  @Needs(Privilege.WRITE_FILES)
  record BreakLease(long inode, String attribute, byte[] expected) implements Command {}

  /**
   * Removes the symbolic link that attaches a volume to a node, and sets the attributes that fence
   * the volume's writer. It does both or neither. Answered by Done.
   *
   * @param expected CONFLICT unless the link exists and has this inode
   * @param log the inode of the volume's log
   */
  @Tag(4600)
  @Needs(Privilege.WRITE_FILES)
  record Detach(Unlink link, long expected, long log, List<CommitFiles.Xattr> xattrs)
      implements Command {}

  /**
   * Applies a command only if all conditions hold in the same log entry, and is answered like that
   * command. Otherwise it changes nothing, and fails with CONFLICT and the reason TARGET_CHANGED.
   */
  @Tag(8300)
  @Needs(Privilege.WRITE_FILES)
  record Guarded(List<Precondition> conditions, Command command) implements Command {
    /** The maximum number of conditions. */
    public static final int MAX_CONDITIONS = 256;

    /**
     * Whether a command can be guarded: it changes names, attributes or snapshots. The content of a
     * file needs no guard, because its lease fences the writer.
     */
    public static boolean accepts(Command command) {
      return switch (command) {
        case Mkdir _,
            Mknod _,
            Symlink _,
            HardLink _,
            Unlink _,
            Rmdir _,
            Rename _,
            SetAttr _,
            SetXattr _,
            RemoveXattr _,
            ExtentCommand.Freeze _,
            ExtentCommand.UnlinkStoreFiles _,
            ExtentCommand.Transition _,
            ObjectCommand.Delete _,
            AttachmentCommand.FenceVolume _,
            VolumeCommand _,
            TreeCommand _ ->
            true;
        default -> false;
      };
    }
  }

  /** This command without the conditions of a {@link Guarded}. */
  default Command unguarded() {
    return this instanceof Guarded guarded ? guarded.command() : this;
  }
}
