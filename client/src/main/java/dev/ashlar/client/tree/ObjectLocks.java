package dev.ashlar.client.tree;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.TreeReply;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/** Reads and lifts the locks of S3 objects by their inodes. */
public record ObjectLocks(AshlarFileSystem fs) {
  private byte @Nullable [] stored(long inode) throws AshlarException {
    return Calls.orNull(
        () -> fs.getxattr(inode, ObjectLock.XATTR),
        ErrorCode.NO_ATTRIBUTE,
        ErrorCode.INVALID,
        ErrorCode.NOT_FOUND,
        ErrorCode.PERMISSION);
  }

  /** Whether a file has or had a lock, or a directory is in or above a bucket with object lock. */
  public boolean concern(long inode) throws AshlarException {
    return stored(inode) != null;
  }

  /** The lock of a file or folder, which may have ended. */
  public ObjectLock of(long inode) throws AshlarException {
    return ObjectLock.parse(stored(inode));
  }

  /** The lock without a retention that has ended. */
  public ObjectLock inForce(long inode) throws AshlarException {
    ObjectLock lock = of(inode);
    return lock.mode() == ObjectLock.Mode.NONE
            || lock.untilMs() > fs.admin().trustedTime().toEpochMilli()
        ? lock
        : new ObjectLock(ObjectLock.Mode.NONE, 0, lock.legalHold());
  }

  public boolean isLocked(long inode) throws AshlarException {
    return !inForce(inode).equals(ObjectLock.NONE);
  }

  /** Removes the retention and the legal hold. The masters refuse that in compliance mode. */
  public void lift(long inode) throws AshlarException {
    if (isLocked(inode)) {
      fs.objects("/").versions().setRetention(inode, ObjectLock.Mode.NONE, 0, true);
      fs.objects("/").versions().setLegalHold(inode, false);
    }
  }

  public void requireUnlocked(String path, long inode) throws AshlarException {
    ObjectLock lock = inForce(inode);
    if (!lock.equals(ObjectLock.NONE)) {
      throw refusal(path, lock, ": delete other objects one by one, or with an S3 client");
    }
  }

  /** Fails if a directory or anything in it is locked. Reads only buckets with object lock. */
  public void requireUnlockedBelow(long directory) throws AshlarException {
    Deque<TreeReply.Located> left = new ArrayDeque<>();
    if (concern(directory)) {
      requireUnlocked("The directory", directory);
      left.add(new TreeReply.Located(".", fs.getattr(directory)));
    }
    while (!left.isEmpty()) {
      TreeReply.Located next = left.pop();
      DirectoryCursor entries =
          new DirectoryCursor(after ->
              fs.internal().readdirCommitted(next.attr().inode(), after, DirectoryCursor.PAGE));
      for (MasterReply.Entry entry = entries.next(); entry != null; entry = entries.next()) {
        String path = next.path() + "/" + entry.name();
        requireUnlocked(path + " in the tree", entry.attr().inode());
        if (entry.attr().isDirectory() && concern(entry.attr().inode())) {
          left.push(new TreeReply.Located(path, entry.attr()));
        }
      }
    }
  }

  /**
   * @param consequence follows the description of the lock
   */
  public static AshlarException refusal(String path, ObjectLock lock, String consequence) {
    return new AshlarException(
        ErrorCode.PERMISSION,
        path
            + (lock.mode() == ObjectLock.Mode.NONE
                ? " has a legal hold"
                : " is locked until " + Instant.ofEpochSecond(lock.untilMs() / 1_000))
            + consequence,
        ErrorReason.OBJECT_LOCKED,
        "");
  }
}
