package dev.ashlar.protocol.message;

import java.util.List;

/**
 * Changes that restoring a metadata backup must not forget: revocations, removed S3 keys, locks and
 * changed inodes. A few disks keep a copy, so they outlive the masters. Fields may only be
 * appended.
 *
 * @param keys the ids of the present S3 keys, so that the next leader notices a removal
 * @param changes the inodes of pinned backups that have changed since
 * @param omittedMs the time of the last change that did not fit into the list, or 0
 * @param removals one for each of the removed keys; empty in the notes of 0.5.0
 * @param locks those of the inodes of pinned backups, from level 6
 */
public record RecoveryNotes(
    long cluster,
    List<SecurityReply.Revocation> revocations,
    List<String> keys,
    List<String> removedKeys,
    List<Change> changes,
    long omittedMs,
    List<Removal> removals,
    List<LockChange> locks) {
  /** A command that has changed the lock of an object, a bucket or a snapshot. */
  public record LockChange(long timeMs, Command command) {}

  /** Spares a key that was created after this time, with the id of a removed one. */
  public record Removal(long createdUntilMs) {}

  /**
   * @param timeMs when the inode changed; only its first change after each backup is recorded
   */
  public record Change(long inode, long timeMs) {}
}
