package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Replies to {@link PosixCommand} and {@link PosixRequest}. */
public sealed interface PosixReply extends MasterReply.Posix {
  /**
   * @param token greater than every earlier token and lease epoch
   * @param attr the locked inode, if there is one
   */
  @Tag(1650)
  record Granted(long token, @Nullable Attr attr) implements PosixReply {}

  /** A lock of another owner that is in the way. */
  @Tag(1651)
  record Blocked(PosixCommand.LockRange range, long clientLease, int pid, String host)
      implements PosixReply {}

  /**
   * Another client waits for the write lease of this hold.
   *
   * @param urgent see {@link PosixCommand.UrgeRecall}
   */
  record Recall(long hold, long epoch, boolean urgent) {}

  @Tag(1652)
  record Recalls(List<Recall> recalls) implements PosixReply {}

  /** The order is the wire format: append only. */
  enum ChangeKind {
    CREATED,
    DELETED,
    MOVED_FROM,
    MOVED_TO,
    MODIFIED,
    ATTRIBUTES
  }

  /** A change of one directory entry, or of the inode behind it. */
  record EntryChange(ChangeKind kind, long inode, long parent, String name, boolean directory) {}

  /** A change with its time and its path at that time. */
  record LoggedChange(EntryChange entry, String path, long timeNs) {}

  /**
   * @param next the position to read next
   * @param gap whether changes before {@code next} are no longer available
   * @param more whether changes from {@code next} on are available already
   */
  @Tag(1653)
  record ChangePage(List<LoggedChange> changes, long next, boolean gap, boolean more)
      implements PosixReply {}

  /** One outcome per file, in order, and the newly staged chunks. */
  @Tag(1654)
  record SmallFilesCommitted(List<MasterReply.PackedOutcome> outcomes, List<ChunkPlace> next)
      implements PosixReply {}

  /**
   * @param revoked the inodes whose locks were taken away during the lapse. If there are too many
   *     for one reply, the lease stays lapsed
   */
  @Tag(3033)
  record Resumed(long[] revoked) implements PosixReply {}

  /**
   * @param end the end of the delegated inode numbers, which start at the directory's. 0 if the
   *     directory was created without a delegation
   * @param policy that of new files in the directory
   */
  @Tag(3034)
  record Delegated(Attr directory, long end, String policy) implements PosixReply {}
}
