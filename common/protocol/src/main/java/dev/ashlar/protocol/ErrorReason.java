package dev.ashlar.protocol;

/**
 * Tells apart errors that have the same {@link ErrorCode}. The order is the wire format: append
 * only. A reason that the receiver does not know reads as {@link #NONE}.
 */
public enum ErrorReason {
  /** The code says all that is known. */
  NONE,
  /** RETRY: the masters are working through a large command in steps. */
  IN_PROGRESS,
  /** NO_SPACE: the change would exceed a quota. */
  QUOTA_EXCEEDED,
  /** PERMISSION: the change is inside a snapshot. */
  READ_ONLY_SNAPSHOT,
  /** The write would succeed under the {@link NarrowPolicy} that the argument names. */
  NARROW_CODE,
  /** CONFLICT: the staged chunk whose slot is the argument must be written again. */
  CHUNK_REJECTED,
  /** NOT_FOUND: the name, path or key that the request gave does not exist. */
  NO_SUCH_NAME,
  /** NOT_FOUND: the inode whose number is the argument does not exist. */
  NO_SUCH_INODE,
  /** PERMISSION: the change would remove or alter a locked snapshot, or shorten its lock. */
  SNAPSHOT_LOCKED,
  /** PERMISSION: the change would remove a snapshot that is held. */
  SNAPSHOT_HELD,
  /**
   * NO_SPACE: a hard link would put a file under two quotas of which neither contains the other.
   */
  CROSSES_QUOTAS,
  /** PERMISSION: the change would remove, move or alter a locked S3 object, or weaken its lock. */
  OBJECT_LOCKED,
  /** PERMISSION: the change is in a copy, which only its replication job may change. */
  READ_ONLY_COPY,
  /** CONFLICT: the object that a guarded command began with was removed, replaced or changed. */
  TARGET_CHANGED,
  /** PERMISSION: a bucket with versioning could not keep a version through this change. */
  VERSIONED,
  /** PERMISSION: like {@link #VERSIONED}, for a move or a link that a copy can replace. */
  NEEDS_COPY,
  /** LEASE_LOST: another process uses the volume. */
  VOLUME_IN_USE,
  /** LEASE_LOST: the client is fenced from the volume. */
  FENCED,
  /** CONFLICT: the snapshot has yet to be absorbed by its store. */
  NOT_ABSORBED,
  /** PERMISSION: the bytes are in a lane of another volume, and not granted to the sender. */
  NOT_GRANTED
}
