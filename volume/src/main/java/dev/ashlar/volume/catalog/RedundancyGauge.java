package dev.ashlar.volume.catalog;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.ClusterStatus;
import org.jspecify.annotations.Nullable;

/**
 * Tells whether the cluster is degraded. A rewrite would then move data onto fewer hosts, or delay
 * a rebuild. The volumes of a process share a request. Thread-safe.
 */
public final class RedundancyGauge {
  private static final long LIFETIME_NS = 2_000_000_000;

  /** Chunks count as degraded only after a much longer silence. */
  private static final long SILENCE_MS = 3_000;

  private record Sample(boolean degraded, long lostChunks, long takenNs) {}

  private final AshlarFileSystem fs;
  private final World world;
  private volatile @Nullable Sample latest;

  RedundancyGauge(AshlarFileSystem fs, World world) {
    this.fs = fs;
    this.world = world;
  }

  public boolean isDegraded() throws AshlarException {
    return isDegraded(LIFETIME_NS);
  }

  public boolean isDegraded(long maxAgeNs) throws AshlarException {
    Sample sample = latest;
    if (sample == null || world.nanoTime() - sample.takenNs > maxAgeNs) {
      ClusterStatus status = fs.admin().status();
      sample = new Sample(isDegraded(status), status.redundancy().lost(), world.nanoTime());
      latest = sample;
    }
    return sample.degraded;
  }

  /** The number of lost chunks as of the last sample. */
  public long lostChunks() {
    Sample sample = latest;
    return sample == null ? 0 : sample.lostChunks;
  }

  /** Lost chunks, and servers whose blocks have been rebuilt, may stay for good. */
  private static boolean isDegraded(ClusterStatus status) {
    return !status.leader().equals(status.answeredBy())
        || status.redundancy().degraded() + status.redundancy().away() > 0
        || status.servers().stream()
            .anyMatch(server -> server.silentMs() > SILENCE_MS && !server.state().equals("down"));
  }
}
