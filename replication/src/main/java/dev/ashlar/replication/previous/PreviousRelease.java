package dev.ashlar.replication.previous;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;

/** What a job must know about a site that still has the feature level of 0.7.0. */
public final class PreviousRelease {
  private PreviousRelease() {}

  /** Whether every S3 key of a site can bypass governance mode, whatever its limits say. */
  public static boolean ignoresGovernanceRight(AshlarFileSystem site) throws AshlarException {
    return site.featureLevel() < FeatureLevel.GOVERNANCE_RIGHT;
  }
}
