package dev.ashlar.master.state.table;

/**
 * The feature levels of released programs. No cluster serves below the last of them, so they only
 * decide how an old log entry replays. {@code OldLevelsTest} lists the files that may name them.
 */
public final class OldLevel {
  /** Append-only files made of fixed chunks, and packs of small files. */
  public static final int INITIAL = 1;

  /** Files are extent maps over reference-counted chunks. */
  public static final int EXTENTS = 2;

  /** Adds the fsync journal and access control. */
  public static final int JOURNAL = 3;

  /** Each log entry has a budget, and larger changes continue in steps. */
  public static final int ENTRY_BUDGET = 4;

  /** Compaction and packs may use a narrower code. */
  public static final int NARROW_RELOCATION = 4;

  /** The masters count the usage of directories, and enforce quotas. */
  public static final int QUOTAS = 4;

  /** The commands, queries and access keys of S3. */
  public static final int OBJECTS = 4;

  /** A client lease can lapse and be resumed. */
  public static final int GRACE_PERIODS = 4;

  /** A mount's queries report links, allocated bytes and deleted files, and fold no journals. */
  public static final int NODE_QUERIES = 4;

  /** ACLs, supplementary groups, the rights of open files, and the clearing of privileges. */
  public static final int POSIX_PERMISSIONS = 4;

  /** A file can be created without a name, and linked later. */
  public static final int UNNAMED_FILES = 4;

  /** A rename can leave a whiteout, as overlay file systems need. */
  public static final int WHITEOUTS = 4;

  /** Names need not be UTF-8. */
  public static final int BYTE_NAMES = 4;

  /** Adds the guards on shared data, on directory settings and on the cluster's own directories. */
  public static final int GUARDS = 5;

  /** The budget of a log entry counts the rows that its walks of the tree read. */
  public static final int READ_BUDGET = 5;

  /** Stored replies have an {@link dev.ashlar.protocol.ErrorReason}. */
  public static final int ERROR_REASONS = 5;

  /** The change log has every change of an object. */
  public static final int OBJECT_EVENTS = 5;

  /** Snapshots cannot capture an unfinished receive. */
  public static final int RECEIVE_FENCE = 5;

  /** The log's time can be set back after a leader's clock was ahead. */
  public static final int CLOCK_RECOVERY = 5;

  /** Schedules have a retention and a lock, and belong to one volume rather than to its name. */
  public static final int SCHEDULE_RETENTION = 5;

  /** The disks record revocations, removed keys and changed files for a recovery. */
  public static final int RECOVERY_NOTES = 5;

  /** Quotas count data without a name, uploads and hard links, and allow overdrafts. */
  public static final int PENDING_USAGE = 5;

  /** Snapshots keep the quotas and schedules of directories. */
  public static final int FROZEN_SETTINGS = 5;

  /** Disks can be labelled as SSDs, which store journals and the policies that end in @ssd. */
  public static final int DEVICE_CLASSES = 5;

  /** Buckets can have versions and object locks, and a replaced object keeps its attributes. */
  public static final int OBJECT_VERSIONS = 5;

  /** A file that came through a mount never takes the id of an old version of its key. */
  public static final int UNIQUE_VERSION_IDS = 6;

  /** The masters know the S3 key behind a command, and who has set a schedule. */
  public static final int TENANT_GUARDS = 6;

  /** The masters keep each disk's drives, and count its errors and repairs. */
  public static final int DISK_LEDGER = 6;

  /** Only S3 and transfers change old versions, and a second site can keep the locks. */
  public static final int BUCKET_HISTORY = 6;

  /** An exclusive write lease shares the grace period of its client's hold on the file. */
  public static final int EXCLUSIVE_LEASE_GRACE = 6;

  /** The volume limit of credentials can be a prefix. */
  public static final int VOLUME_PREFIXES = 6;

  /**
   * The masters record the cluster's peak capacity. When hardware is missing and space is short,
   * packs and compaction may use a narrow code with one parity block.
   */
  public static final int CLIENT_SHARE = 7;

  /** The snapshot of a volume can be a frozen file, and the files of its store are guarded. */
  public static final int VOLUME_STORES = 7;

  /** The masters record which directories and volumes are copies, and keep them read-only. */
  public static final int REPLICA_ROLES = 7;

  private OldLevel() {}
}
