package dev.ashlar.protocol;

import dev.ashlar.protocol.internal.process.Release;

/**
 * The levels of the replicated state. A log entry is applied under the level that the cluster had
 * when it was written. The level only rises, and only once every server supports the new one.
 */
public final class FeatureLevel {
  /** Append-only files made of fixed chunks, and packs of small files. */
  public static final int INITIAL = 1;

  /** Files are extent maps over reference-counted chunks. */
  public static final int EXTENTS = 2;

  /** Adds the fsync journal and access control. */
  public static final int JOURNAL = 3;

  /** Each log entry has a budget, and larger changes continue in steps. */
  public static final int ENTRY_BUDGET = 4;

  /** Raft snapshots are a copy of the store and the log segments since. */
  public static final int INCREMENTAL_SNAPSHOTS = 4;

  /** One command commits any files, with their parents, attributes and a condition. */
  public static final int FILE_COMMITS = 4;

  /** A lease can be taken from its holder, and a recall can be urgent. */
  public static final int LEASE_BREAKING = 4;

  /** Compaction and packs may use a narrower code. */
  public static final int NARROW_RELOCATION = 4;

  /** Wrong parity is repaired. */
  public static final int PARITY_REPAIR = 4;

  /** Directories have snapshots, which can be sent and received. */
  public static final int SNAPSHOTS = 4;

  /** The masters count the usage of directories, and enforce quotas. */
  public static final int QUOTAS = 4;

  /** Backups pin their data, and can be stored on the disks. */
  public static final int PINNED_BACKUPS = 4;

  /** The commands, queries and access keys of S3. */
  public static final int OBJECTS = 4;

  /** A client can change its new directories in memory. */
  public static final int DELEGATIONS = 4;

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

  /** Stored replies have an {@link ErrorReason}. */
  public static final int ERROR_REASONS = 5;

  /** The change log has every change of an object. */
  public static final int OBJECT_EVENTS = 5;

  /** Snapshots can be locked and held. */
  public static final int SNAPSHOT_LOCKS = 5;

  /** The masters find the clones of a file, so that streams can refer to them. */
  public static final int CLONE_STREAMS = 5;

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

  /** A reader can lease the version of a file that has no writer. */
  public static final int VERSION_LEASES = 5;

  /** Buckets can have versions and object locks, and a replaced object keeps its attributes. */
  public static final int OBJECT_VERSIONS = 5;

  /** One command ends the attachment of a volume to a node, and fences that node. */
  public static final int CONDITIONAL_DETACH = 5;

  /** A file that came through a mount never takes the id of an old version of its key. */
  public static final int UNIQUE_VERSION_IDS = 6;

  /** Chunk servers copy the data of a journal's fold, instead of the leader. */
  public static final int FOLDS_ON_SERVERS = 6;

  /** The masters know the S3 key behind a command, and who has set a schedule. */
  public static final int TENANT_GUARDS = 6;

  /** A staged file can outlive its lease, so that its upload can be resumed. */
  public static final int RESUMED_UPLOADS = 6;

  /** The masters keep each disk's drives, and count its errors and repairs. */
  public static final int DISK_LEDGER = 6;

  /** The leader drains a disk that stays slow, erring or read-only. */
  public static final int EVACUATION = 6;

  /** The masters keep events, the targets of notifications, and acknowledgements. */
  public static final int EVENTS = 6;

  /** Only S3 and transfers change old versions, and a second site can keep the locks. */
  public static final int BUCKET_HISTORY = 6;

  /** An exclusive write lease shares the grace period of its client's hold on the file. */
  public static final int EXCLUSIVE_LEASE_GRACE = 6;

  /** The volume limit of credentials can be a prefix. */
  public static final int VOLUME_PREFIXES = 6;

  /** Volumes have claims, and attachments can be movable. */
  public static final int MOVABLE_MAPPINGS = 6;

  /** Chunk servers send partial sums for rebuilds. */
  public static final int PARTIAL_SUMS = 6;

  /**
   * The masters record the cluster's peak capacity. When hardware is missing and space is short,
   * packs and compaction may use a narrow code with one parity block.
   */
  public static final int CLIENT_SHARE = 7;

  /** The masters keep a history of space, traffic and repairs. */
  public static final int CLUSTER_HISTORY = 7;

  /** Masters test their connections in both directions, and the best connected one leads. */
  public static final int LINK_SURVEYS = 7;

  /** The masters record the last backup pin that a full cluster has released. */
  public static final int PIN_RELEASES = 7;

  /** The snapshot of a volume can be a frozen file, and the files of its store are guarded. */
  public static final int VOLUME_STORES = 7;

  /** The backups on the disks are dropped once the archive of the metadata has replaced them. */
  public static final int ARCHIVE_ONLY = 7;

  /** The masters count each disk's errors by kind, and keep acknowledged SMART warnings. */
  public static final int DISK_RECORDS = 7;

  /** Blocks of undecodable chunks are stored incompletely, and can be repaired or given up. */
  public static final int SALVAGE = 7;

  /** Bucket policies can have the actions for versions, tags, ACLs and attributes. */
  public static final int POLICY_ACTIONS = 7;

  /** The masters record which directories and volumes are copies, and keep them read-only. */
  public static final int REPLICA_ROLES = 7;

  /** Snapshots that expire by themselves, and go with their directory. */
  public static final int SAFETY_SNAPSHOTS = 7;

  /** An admin can name the cluster. */
  public static final int CLUSTER_NAME = 7;

  /** Targets of notifications have formats, tokens and senders, and can be periodic pings. */
  public static final int TARGET_OPTIONS = 7;

  /** The history keeps the actions of schedules and replication rounds apart from other events. */
  public static final int ROUTINE_EVENTS = 7;

  /** Every user who may write a directory can take a safety snapshot, which others cannot read. */
  public static final int PRIVATE_SAFETY_SNAPSHOTS = 8;

  /** The masters keep versions and apply the default retention for every interface. */
  public static final int VERSIONED_FILE_COMMANDS = 8;

  /** New S3 objects and their directories are closed to other users. */
  public static final int PRIVATE_OBJECTS = 8;

  /** Only a key with that right bypasses governance mode. */
  public static final int GOVERNANCE_RIGHT = 8;

  /** A change of a name can depend on the inode that it names, and on a lease. */
  public static final int GUARDED_CHANGES = 8;

  /** The drain, the removal and the revocation of a host can depend on its disks. */
  public static final int GUARDED_HOSTS = 8;

  /** An acceptance and a purge name the recovery that they apply to. */
  public static final int GUARDED_RECOVERY = 8;

  /** An NBD gateway without credentials needs --insecure to open a cluster to the network. */
  public static final int GATEWAY_CONSENT = 8;

  /** Credentials with a volume limit cover the volumes that they have removed and that are kept. */
  public static final int KEPT_VOLUMES = 8;

  /** A file follows a new default policy unless someone has chosen its own. */
  public static final int CHOSEN_POLICIES = 8;

  /**
   * The commands in refusals quote their paths. Refusals are state, because sessions store them.
   */
  public static final int QUOTED_REFUSALS = 8;

  /** The level of the previous release. No cluster serves clients at a lower one. */
  public static final int PREVIOUS = 7;

  /** The highest level that this program supports. New clusters start here. */
  public static final int LATEST = 8;

  private FeatureLevel() {}

  /**
   * Fails with UNSUPPORTED_VERSION if {@code level} is below {@code needed}.
   *
   * @param feature subject of the error message, for example "Cloning a file"
   */
  public static void require(int level, int needed, String feature) throws AshlarException {
    if (level < needed) {
      throw new AshlarException(ErrorCode.UNSUPPORTED_VERSION, tooLow(level, needed, feature));
    }
  }

  /** Fails for a cluster that is older than the previous release. */
  public static void requireSupported(int level) throws AshlarException {
    if (level < PREVIOUS) {
      throw new AshlarException(
          ErrorCode.UNSUPPORTED_VERSION,
          "The cluster is too old for Ashlar %s: install that release on all masters and restart them, so that they migrate it"
              .formatted(Release.VERSION));
    }
  }

  /** The refusal of a peer that is older than the previous release. */
  public static AshlarException tooOld(String peer) {
    return new AshlarException(
        ErrorCode.UNSUPPORTED_VERSION,
        "%s runs a release before %s, with which %s does not work: install %3$s on its host, and restart it"
            .formatted(peer, Release.PREVIOUS, Release.VERSION));
  }

  /** The message of {@link #require}. */
  public static String tooLow(int level, int needed, String feature) {
    return feature
        + " needs feature level "
        + needed
        + ", but the cluster is at level "
        + level
        + ": update every server, then run 'ashlar upgrade'";
  }
}
