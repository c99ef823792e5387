package dev.ashlar.s3.previous;

import dev.ashlar.cli.Invocation;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.KeyLimits;
import java.io.IOException;

/** What S3 needs while the cluster is at the level of 0.7.0. */
public final class PreviousRelease {
  private PreviousRelease() {}

  /** Whether the masters leave an upload behind when its object is committed. */
  public static boolean keepsCompletedUploads(AshlarFileSystem fs) throws IOException {
    return fs.featureLevel() < FeatureLevel.GUARDED_CHANGES;
  }

  /** During a rolling upgrade, the masters cannot yet store that a key lacks the right. */
  public static KeyLimits supported(KeyLimits wanted, int level, Invocation in) {
    if (!wanted.noBypass() || level >= FeatureLevel.GOVERNANCE_RIGHT) {
      return wanted;
    }
    var limits =
        new KeyLimits(
            wanted.prefix(), wanted.noDelete(), wanted.expiresMs(), wanted.owner(), false);
    if (limits.bypassesGovernance() && !in.has("read-only")) {
      in.terminal()
          .err()
          .println(
              "ashlar s3: this key can bypass governance mode, like every key below feature level "
                  + FeatureLevel.GOVERNANCE_RIGHT
                  + ". Replace it after 'ashlar upgrade'");
    }
    return limits;
  }
}
