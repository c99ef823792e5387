package dev.ashlar.protocol;

/**
 * Why an operation failed, as it travels on the wire. The order is the wire format: append only.
 */
public enum ErrorCode {
  /** A bug in the peer; its log has the details. */
  INTERNAL,
  /**
   * This master is not the leader. The detail holds the leader's client address, or is empty during
   * an election.
   */
  NOT_LEADER,
  /**
   * A temporary failure: repeat the request soon. A command may still take effect, so repeat it
   * with the same sequence number.
   */
  RETRY,
  /** No answer in time: the operation may or may not have happened. */
  TIMEOUT,
  /** The peer cannot be reached, or too few servers can. */
  UNAVAILABLE,
  /** The name, the inode or another object of the request does not exist. */
  NOT_FOUND,
  /** The name is taken. */
  EXISTS,
  /** A directory is needed. */
  NOT_DIRECTORY,
  /** The operation does not apply to a directory. */
  IS_DIRECTORY,
  /** The directory has entries, or something else that must be removed first. */
  NOT_EMPTY,
  /** The request is malformed: a bad name, range or enum value, or too many symbolic links. */
  INVALID,
  /** A name or a path exceeds its limit. */
  NAME_TOO_LONG,
  /** A value or a change exceeds its limit. */
  TOO_LARGE,
  /** The credentials do not allow it, or the object is read-only. */
  PERMISSION,
  /** No disk has enough free space. */
  NO_SPACE,
  /** The lease has ended, is held by another client, or has an older epoch. */
  LEASE_LOST,
  /** A concurrent change came first (compare-and-set failed). */
  CONFLICT,
  /** This block version is no longer (or not yet) here: ask the master for the map again. */
  VERSION_GONE,
  /** The token is missing, forged, expired or for something else. */
  BAD_TOKEN,
  /** The request carries an epoch older than one already seen. */
  STALE_EPOCH,
  /** Bytes do not match their checksum. */
  CORRUPT,
  /** The disk reported an error and is out of service. */
  DISK_FAILED,
  /** The other side speaks a version of the protocol that this one does not. */
  UNSUPPORTED_VERSION,
  /** The client's session has expired; its unanswered commands must not be repeated. */
  SESSION_EXPIRED,
  /** The inode has no such extended attribute. */
  NO_ATTRIBUTE,
  /** Too many blocks of a stripe are lost for it to be decoded. */
  DATA_LOST,
  /**
   * Too many blocks of a stripe are on unreachable servers, but the data is not known to be lost.
   */
  DATA_AWAY
}
