package dev.ashlar.host.previous;

import dev.ashlar.protocol.FeatureLevel;

/** What the commands of a host need while the cluster is at the level of 0.7.0. */
public final class PreviousRelease {
  private PreviousRelease() {}

  /** Whether the masters cannot check that a change still concerns the same host. */
  public static boolean ignoresHostIdentity(int level) {
    return level < FeatureLevel.GUARDED_HOSTS;
  }

  /** Whether the masters cannot check that a decision still concerns the same recovery. */
  public static boolean ignoresRecoveryIdentity(int level) {
    return level < FeatureLevel.GUARDED_RECOVERY;
  }
}
