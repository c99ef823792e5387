package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.FeatureRequest;
import java.util.concurrent.atomic.AtomicInteger;

/** The cluster's feature level. It only rises, so a sufficient answer is cached. Thread-safe. */
public final class ClusterLevel {
  private final MasterClient masters;
  private final AtomicInteger known = new AtomicInteger(FeatureLevel.INITIAL);

  public ClusterLevel(MasterClient masters) {
    this.masters = masters;
  }

  /** The cluster's level, capped at the highest that this client knows. */
  public int current() throws AshlarException {
    if (known.get() < FeatureLevel.LATEST) {
      try {
        int level =
            masters.query(new FeatureRequest.GetFeatures(), FeatureReply.Features.class).level();
        known.accumulateAndGet(Math.min(level, FeatureLevel.LATEST), Math::max);
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.UNSUPPORTED_VERSION) { // the master predates feature levels
          throw e;
        }
      }
    }
    return known.get();
  }

  /** Asks the masters on every call for as long as the answer is no. */
  public boolean atLeast(int level) throws AshlarException {
    return known.get() >= level || current() >= level;
  }

  public boolean hasExtents() throws AshlarException {
    return atLeast(FeatureLevel.EXTENTS);
  }

  /** Fails with an error that names {@code feature} and the remedy unless files have extents. */
  public void requireExtents(String feature) throws AshlarException {
    if (!hasExtents()) {
      FeatureLevel.require(FeatureLevel.INITIAL, FeatureLevel.EXTENTS, feature);
    }
  }
}
