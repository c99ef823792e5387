package dev.ashlar.volume.previous;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;

/** What volumes need while 0.7.0 runs beside this release, or the cluster is at its level. */
public final class PreviousRelease {

  private PreviousRelease() {}

  /** Whether the masters apply a change even if its guard no longer holds. */
  public static boolean ignoresGuards(AshlarFileSystem fs) throws AshlarException {
    return fs.featureLevel() < FeatureLevel.GUARDED_CHANGES;
  }
}
