package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import org.jspecify.annotations.Nullable;

/**
 * Long polls for recalls, write leases, file locks and change events. The leader answers when the
 * awaited event occurs, or else after {@link #waitMs}.
 */
public sealed interface PosixRequest extends MasterRequest.Posix {
  int waitMs();

  /**
   * Waits for recalls of leases other than {@code known}. Answered by {@link PosixReply.Recalls}.
   */
  @Tag(1610)
  @Needs(Privilege.READ_FILES)
  record AwaitRecalls(long clientLease, long[] known, int waitMs) implements PosixRequest {}

  /**
   * Waits until a hold has left the queue for the write lease. Answered by {@link
   * MasterReply.Opened}, with epoch 0 if it has no lease.
   */
  @Tag(1611)
  @Needs(Privilege.READ_FILES)
  record AwaitLease(PosixCommand.Hold hold, long inode, int waitMs) implements PosixRequest {}

  /** Waits until no other owner blocks a range. Answered by Done or {@link PosixReply.Blocked}. */
  @Tag(1612)
  @Needs(Privilege.READ_FILES)
  record TestLock(
      long clientLease, PosixCommand.LockKey key, PosixCommand.LockRange range, int waitMs)
      implements PosixRequest {}

  /**
   * Waits for changes of an inode and its entries. Answered by {@link PosixReply.ChangePage}.
   *
   * @param exceptClient a session whose changes are left out, or 0
   * @param files if not null, only changes of these inodes, which are sorted
   * @param directoryMoves whether to add the moves of all directories to those
   * @param metadataOnly whether to leave out changes of content
   */
  @Tag(1613)
  @Needs(Privilege.READ_FILES)
  record ReadChanges(
      long position,
      long inode,
      boolean recursive,
      long exceptClient,
      int waitMs,
      long @Nullable [] files,
      boolean directoryMoves,
      boolean metadataOnly)
      implements PosixRequest {
    /** The position of the next change. */
    public static final long NOW = -1;

    /** The maximum length of {@link #files}. */
    public static final int MAX_FILES = 4_096;

    public ReadChanges from(long next) {
      return new ReadChanges(
          next, inode, recursive, exceptClient, waitMs, files, directoryMoves, metadataOnly);
    }
  }
}
