package dev.ashlar.client;

/**
 * The holder of locks on one inode. An owner never conflicts with itself.
 *
 * @param inode the locked file or directory
 * @param kind locks of different kinds are independent
 * @param id distinguishes the owners within one {@link PosixFileSystem}
 * @param pid only reported to others; it does not distinguish owners
 */
public record LockOwner(long inode, Kind kind, long id, int pid) {
  /** The two families of advisory locks. */
  public enum Kind {
    /** As flock(2): an upgrade that is blocked gives up the shared lock. */
    FLOCK,
    /** As fcntl(2). */
    RANGE
  }
}
