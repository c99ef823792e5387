package dev.ashlar.protocol;

/**
 * The levels of the replicated state. A log entry is applied under the level that the cluster had
 * when it was written. The level only rises, and only once every server supports the new one.
 */
public final class FeatureLevel {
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

  /** Volumes, their snapshots, stores and attachments are rows. */
  public static final int VOLUME_ROWS = 8;

  /** A file follows a new default policy unless someone has chosen its own. */
  public static final int CHOSEN_POLICIES = 8;

  /**
   * The commands in refusals quote their paths. Refusals are state, because sessions store them.
   */
  public static final int QUOTED_REFUSALS = 8;

  /** The outcome of a packed file has the reason of its refusal, with the argument. */
  public static final int TYPED_OUTCOMES = 8;

  /** The hold of a round stores the state of its job in a field. */
  public static final int JOB_NOTES = 8;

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
