package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.FeatureRequest;
import java.util.concurrent.atomic.AtomicInteger;

/** The cluster's feature level. It only rises, so a sufficient answer is cached. Thread-safe. */
public final class ClusterLevel {
  private static final long TRUSTED_NS = 3_000_000_000L;

  private final MasterClient masters;
  private final AtomicInteger known = new AtomicInteger();

  private volatile long askedNs;

  ClusterLevel(MasterClient masters) {
    this.masters = masters;
    this.askedNs = masters.world().nanoTime() - TRUSTED_NS;
  }

  /**
   * The cluster's level, capped at the highest that this client knows. Asks while it is lower.
   * Fails for a cluster that is older than the previous release.
   */
  public int current() throws AshlarException {
    if (known.get() < FeatureLevel.LATEST) {
      var query = new FeatureRequest.GetFeatures();
      int level = masters.query(query, FeatureReply.Features.class).level();
      FeatureLevel.requireSupported(level);
      known.accumulateAndGet(Math.min(level, FeatureLevel.LATEST), Math::max);
      askedNs = masters.world().nanoTime();
    }
    return known.get();
  }

  /** Asks the masters on every call for as long as the answer is no. */
  public boolean atLeast(int level) throws AshlarException {
    return known.get() >= level || current() >= level;
  }

  /** Fails with an error that names {@code feature} and the remedy, unless {@link #atLeast}. */
  public void require(int level, String feature) throws AshlarException {
    if (!atLeast(level)) {
      FeatureLevel.require(known.get(), level, feature);
    }
  }

  /** Like {@link #atLeast}, but may say no for a few seconds after an upgrade, without asking. */
  public boolean recentlyAtLeast(int level) throws AshlarException {
    return masters.world().nanoTime() - askedNs < TRUSTED_NS
        ? known.get() >= level
        : atLeast(level);
  }

  /** Fails for a cluster that is older than the previous release. */
  void requireSupported() throws AshlarException {
    var _ = atLeast(FeatureLevel.PREVIOUS);
  }

  /** Never asks. While it is false, a master may run the previous release. */
  boolean isKnownToBeLatest() {
    return known.get() == FeatureLevel.LATEST;
  }
}
