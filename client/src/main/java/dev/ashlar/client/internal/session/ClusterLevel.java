package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.FeatureRequest;
import java.util.concurrent.atomic.AtomicInteger;

/** The cluster's feature level. It only rises, so a sufficient answer is cached. Thread-safe. */
public final class ClusterLevel {
  private static final long TRUSTED_NS = 3_000_000_000L;

  private final MasterConnection connection;
  private final AtomicInteger known;

  private volatile long askedNs;

  ClusterLevel(MasterConnection connection) {
    this.connection = connection;
    this.known = connection.knownLevel;
    this.askedNs = connection.world.nanoTime() - TRUSTED_NS;
  }

  /**
   * The cluster's level, capped at the highest that this client knows. Asks while it is lower.
   * Fails for a cluster that is older than the previous release.
   */
  public int current() throws AshlarException {
    if (known.get() < FeatureLevel.LATEST) {
      var query = new FeatureRequest.GetFeatures();
      int level = new Attempts(connection).run(query, FeatureReply.Features.class).level();
      FeatureLevel.requireSupported(level);
      known.accumulateAndGet(Math.min(level, FeatureLevel.LATEST), Math::max);
      askedNs = connection.world.nanoTime();
    }
    return known.get();
  }

  /** Like {@link #current}, but may return the old level for a few seconds after an upgrade. */
  public int recent() throws AshlarException {
    return connection.world.nanoTime() - askedNs < TRUSTED_NS ? known.get() : current();
  }

  /** Fails for a cluster that is older than the previous release. */
  void requireSupported() throws AshlarException {
    if (known.get() < FeatureLevel.PREVIOUS) {
      var _ = current();
    }
  }
}
