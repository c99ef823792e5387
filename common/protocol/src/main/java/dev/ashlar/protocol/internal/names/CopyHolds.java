package dev.ashlar.protocol.internal.names;

import java.util.HexFormat;

/** The holds in which a replication keeps its state; see docs/design/FORMATS.md. */
public final class CopyHolds {
  /** Begins the name of every holder of a replication. */
  public static final String PREFIX = "replication-";

  /** The holder of a job's base on its copy. */
  public static final String COPY = "replication-copy";

  /** Followed by the job's id, the holder of its base on its source. */
  public static final String SOURCE = "replication-to-";

  /** The holder of the last round of a copy that has taken over from its source. */
  public static final String PROMOTED = "replication-promoted";

  /** The holder of the snapshots of the last round that is complete for a whole site. */
  public static final String SITE = "replication-site";

  /** The holder of the scheduled snapshots that a job has sent, and so removes. */
  public static final String HISTORY = "replication-history";

  private CopyHolds() {}

  /** The id of the job that writes to a directory, by its path, or to a volume. */
  public static String jobId(long cluster, String name) {
    return HexFormat.of().toHexDigits(Long.hashCode(cluster) + name.hashCode());
  }
}
