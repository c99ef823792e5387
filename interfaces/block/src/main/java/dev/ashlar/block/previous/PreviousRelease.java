package dev.ashlar.block.previous;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.FeatureLevel;
import java.io.IOException;

/** What the gateways need while the cluster is at the level of 0.7.0. */
public final class PreviousRelease {
  private PreviousRelease() {}

  /** Whether a gateway may predate the rule that it needs consent to listen beyond loopback. */
  public static boolean mayHaveOpenGateways(AshlarFileSystem fs) throws IOException {
    return fs.featureLevel() < FeatureLevel.GATEWAY_CONSENT;
  }
}
