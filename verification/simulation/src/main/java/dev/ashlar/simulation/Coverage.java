package dev.ashlar.simulation;

/** The situations that a run counts, to show that its checks had something to check. */
enum Coverage {
  /** A flush of a volume succeeded that began during another one. */
  CONCURRENT_FLUSH,
  /** Such a flush had enough data to upload it ahead of its commit. */
  LARGE_CONCURRENT_FLUSH,
  /** A gateway acknowledged a flush after the other gateway had acknowledged the last one. */
  VOLUME_HANDOVER,
  /** A gateway crashed while its clients wrote. */
  GATEWAY_CRASH,
  /** A check found the first segment of the volume's log reclaimed. */
  VOLUME_CLEANED,
  VOLUME_CLONED,
  VOLUME_ROLLED_BACK,
  /** A check has read a snapshot that the job had absorbed. */
  SNAPSHOT_READ_FROM_STORE,
  /** A master granted a version lease. */
  VERSION_LEASE,
  /** A disk lost power while it appended to a spare segment. */
  POWER_CUT_IN_SPARE,
  /** A replica was asked to fence a journal, which starts a fold. */
  JOURNAL_FENCE,
  /** A writer died with a journal on SSDs that is larger than one chunk of a fold. */
  LARGE_JOURNAL_ABANDONED,
  JOURNAL_REPLICA_LOST,
  LEADER_KILLED_IN_FOLD,
  /** The cluster worked again after the loss of all masters, or of all but one. */
  MASTERS_RECOVERED,
  VERSION_DELETED,
  DELETE_MARKER,
  /** A new "null" version replaced an older one. */
  NULL_VERSION_REPLACED,
  LEGAL_HOLD_ENFORCED,
  RETENTION_ENFORCED,
  DEFAULT_RETENTION_ENFORCED,
  /** A retention was enforced under another leader than the one that stored it. */
  RETENTION_ENFORCED_AFTER_FAILOVER,
  /** A version was deleted after the end of its retention. */
  RETENTION_EXPIRED
}
