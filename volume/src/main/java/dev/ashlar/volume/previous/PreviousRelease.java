package dev.ashlar.volume.previous;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.volume.catalog.Catalog;

/** What volumes need while 0.7.0 runs beside this release, or the cluster is at its level. */
public final class PreviousRelease {
  /** 0.7.0 gives a copy no store while its newest snapshot lacks this attribute. */
  private static final String RECEIVER_LEVEL = "system.volume.receiver-level";

  private PreviousRelease() {}

  /** Tells 0.7.0 that the receiver of a snapshot can use stores. */
  public static void markReceived(Catalog catalog, long inode) throws AshlarException {
    catalog.setAttribute(inode, RECEIVER_LEVEL, Integer.toString(FeatureLevel.LATEST));
  }

  /** Whether the masters apply a change even if its guard no longer holds. */
  public static boolean ignoresGuards(AshlarFileSystem fs) throws AshlarException {
    return fs.featureLevel() < FeatureLevel.GUARDED_CHANGES;
  }

  /** Whether the masters deny credentials for a volume the names of removed volumes. */
  public static boolean deniesKeptVolumes(AshlarFileSystem fs) throws AshlarException {
    return fs.featureLevel() < FeatureLevel.KEPT_VOLUMES;
  }
}
