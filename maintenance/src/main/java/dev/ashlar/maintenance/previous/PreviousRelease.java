package dev.ashlar.maintenance.previous;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;

/** What the jobs need while the cluster is at the level of 0.7.0. */
public final class PreviousRelease {
  private PreviousRelease() {}

  /** Whether files do not follow a new default policy yet. */
  public static boolean ignoresChosenPolicies(AshlarFileSystem fs) throws AshlarException {
    return fs.featureLevel() < FeatureLevel.CHOSEN_POLICIES;
  }
}
