package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;

/**
 * Commands for clients that share files with POSIX semantics.
 *
 * <p>Holds and locks belong to a <em>client lease</em>, which is renewed and expires like the lease
 * on a file. A command that names an ended client lease fails with LEASE_LOST.
 */
public sealed interface PosixCommand extends Command.Extension {
  /** Most separate ranges that one owner can lock in one file. */
  int MAX_LOCK_RANGES = 4_096;

  /**
   * Keeps a file after its last name is removed. A write lease taken through a hold can be
   * recalled, and ends with it. The client chooses the id and never reuses it.
   */
  record Hold(long clientLease, long id) {}

  /** Whether a hold wants the write lease. The order is the wire format: append only. */
  enum LeaseWish {
    NONE,
    /** Takes the write lease if nobody has it. */
    IF_FREE,
    /** Takes it if free, or else recalls it and queues; see {@link PosixRequest.AwaitLease}. */
    RECALL
  }

  /** One owner's locks on one inode. Locks with and without {@code flock} are independent. */
  record LockKey(long inode, boolean flock, long owner) {}

  /** The bytes from {@code start} up to, but not including, {@code end}. */
  record LockRange(long start, long end, boolean exclusive) {
    public boolean overlaps(LockRange other) {
      return start < other.end && other.start < end;
    }
  }

  /** The complete new content of a leased file: a range of the shared chunk. */
  record SmallContent(
      long inode, long epoch, long offset, long length, long modifiedNs, boolean release) {}

  /** Answered by {@link PosixReply.Granted}, whose token is the epoch of the client lease. */
  @Tag(1600)
  @Needs(Privilege.READ_FILES)
  record OpenClientLease() implements PosixCommand {}

  /** Ends a client lease with its holds and locks. Answered by {@link MasterReply.Done}. */
  @Tag(1601)
  @Needs(Privilege.READ_FILES)
  record CloseClientLease(long clientLease) implements PosixCommand {}

  /** Creates the special file whose S_IFMT bits are in the mode. Answered by AttrReply. */
  @Tag(1602)
  @Needs(Privilege.WRITE_FILES)
  record MakeSpecial(Command.Mknod node, long rdev) implements PosixCommand {}

  /**
   * Drops the holds in {@code dropped}, then creates, holds and leases a file. Answered by {@link
   * MasterReply.Opened}.
   */
  @Tag(1603)
  @Needs(Privilege.WRITE_FILES)
  record CreateHeld(Hold hold, Command.Mknod file, long[] dropped) implements PosixCommand {}

  /**
   * Drops the holds in {@code dropped}, then holds a file. May be repeated for the same hold.
   * CONFLICT if the lease is wanted and cannot be recalled. Answered by {@link MasterReply.Opened},
   * with epoch 0 if the hold has no lease.
   *
   * @param retiredEpoch a lease of this hold that the client no longer uses; it ends first
   */
  @Tag(1604)
  @Needs(Privilege.WRITE_FILES)
  record HoldFile(Hold hold, long inode, LeaseWish wish, long retiredEpoch, long[] dropped)
      implements PosixCommand {}

  /** Unknown ids are ignored. Answered by {@link MasterReply.Done}. */
  @Tag(1605)
  @Needs(Privilege.READ_FILES)
  record DropHolds(long clientLease, long[] ids) implements PosixCommand {}

  /**
   * Replaces an owner's locks with sorted, disjoint ranges. Answered by {@link PosixReply.Granted},
   * or by {@link PosixReply.Blocked} without any change.
   */
  @Tag(1606)
  @Needs(Privilege.WRITE_FILES)
  record SetLocks(long clientLease, LockKey key, int pid, List<LockRange> ranges)
      implements PosixCommand {}

  /**
   * The form of {@link CommitFiles} for a pack that only old log entries contain. Publishes small
   * files that share a chunk, which is staged under the lease on {@code inode}. Each file succeeds
   * or fails by itself. Answered by {@link PosixReply.SmallFilesCommitted}.
   */
  @Tag(1607)
  @Needs(Privilege.WRITE_FILES)
  record CommitSmallFiles(
      long inode,
      long epoch,
      CommittedChunk chunk,
      List<SmallContent> files,
      ExtentCommand.Allocation next)
      implements PosixCommand {}

  /**
   * Like {@link CreateHeld}, for a file without a name. It inherits from the parent directory, and
   * {@link Command.HardLink} can give it a name while it is held.
   */
  @Tag(3002)
  @Needs(Privilege.WRITE_FILES)
  record CreateUnnamed(Hold hold, Command.Mknod file, long[] dropped) implements PosixCommand {}

  /** Renames, and leaves the character device 0:0 under the old name. Answered by Done. */
  @Tag(3003)
  @Needs(Privilege.WRITE_FILES)
  record RenameWithWhiteout(Command.Rename rename, int uid, int gid) implements PosixCommand {}

  /**
   * Like {@link OpenClientLease}, for a lease that does not end when it expires, but
   * <em>lapses</em>. It then keeps its holds, write leases and locks for a grace period, except
   * those that another client wants. {@link HoldFile} and {@link SetLocks} fail with STALE_EPOCH
   * until it is resumed.
   */
  @Tag(3004)
  @Needs(Privilege.READ_FILES)
  record OpenClientLeaseWithGrace(int graceSeconds) implements PosixCommand {
    public static final int MAX_SECONDS = 3_000;
  }

  /** Ends the lapse of a client lease. Answered by {@link PosixReply.Resumed}. */
  @Tag(3005)
  @Needs(Privilege.READ_FILES)
  record ResumeClientLease(long clientLease) implements PosixCommand {}

  /**
   * Tells a file's writer that a hold waits for the lease in order to free space. If the cluster is
   * too full for the writer's buffered changes, it then drops them. Answered by Done.
   */
  @Tag(3006)
  @Needs(Privilege.WRITE_FILES)
  record UrgeRecall(Hold hold, long inode) implements PosixCommand {}

  /**
   * Creates a directory and delegates it to the sender. A <em>delegation</em> is a range of inode
   * numbers that belongs to a hold. Its client creates and changes these inodes in memory, and
   * commits the operations later, as {@link CommitFiles.Delegated}. A request of another client for
   * one of them recalls the hold, and gets RETRY until the delegation is returned. Answered by
   * {@link PosixReply.Delegated}.
   */
  @Tag(3007)
  @Needs(Privilege.WRITE_FILES)
  record Delegate(Hold hold, Command.Mkdir directory) implements PosixCommand {}

  /**
   * Ends the delegation of the inodes so far. The hold keeps its unused numbers. Answered by Done.
   */
  @Tag(3008)
  @Needs(Privilege.WRITE_FILES)
  record ReturnDelegation(Hold hold) implements PosixCommand {}
}
