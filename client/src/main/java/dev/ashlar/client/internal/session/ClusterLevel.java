package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.FeatureRequest;

/** The cluster's feature level. It only rises, so a sufficient answer is cached. Thread-safe. */
public final class ClusterLevel {
  private final MasterClient masters;
  private volatile boolean extents;

  public ClusterLevel(MasterClient masters) {
    this.masters = masters;
  }

  public boolean hasExtents() throws AshlarException {
    if (!extents) {
      try {
        if (masters.query(new FeatureRequest.GetFeatures(), FeatureReply.Features.class).level()
            >= FeatureLevel.EXTENTS) {
          extents = true;
        }
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.UNSUPPORTED_VERSION) { // the master predates feature levels
          throw e;
        }
      }
    }
    return extents;
  }

  /** Fails with an error that names {@code feature} and the remedy unless files have extents. */
  public void requireExtents(String feature) throws AshlarException {
    if (!hasExtents()) {
      FeatureLevel.require(FeatureLevel.INITIAL, FeatureLevel.EXTENTS, feature);
    }
  }
}
