package dev.ashlar.master.leader;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.table.Keys.Table;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Lets writers in a full cluster wait while the volume-cleaner job frees the removed volumes, which
 * it does by itself once space is short. Thread-safe.
 */
final class KeptVolumeWait {
  /** Covers a round of the job and the deletion, and ends before a client's own deadline. */
  private static final long MAX_WAIT_NS = Duration.ofSeconds(45).toNanos();

  private static final long SAMPLE_NS = Duration.ofSeconds(1).toNanos();

  private final Metadata metadata;

  /** The key of a removed volume at the last sample that had one. */
  private byte[] first = new byte[0];

  private long sampledNs;
  private long seenNs;

  /** When a write first waited for that volume; null if none has. */
  private @Nullable Long waitingSinceNs;

  KeptVolumeWait(Metadata metadata) {
    this.metadata = metadata;
    sampledNs = metadata.world().nanoTime() - SAMPLE_NS;
    seenNs = sampledNs - MAX_WAIT_NS;
  }

  /** Call for each placement, because the job may free a volume just before a write fails. */
  synchronized void sample() {
    long nowNs = metadata.world().nanoTime();
    if (nowNs - sampledNs < SAMPLE_NS) {
      return;
    }
    sampledNs = nowNs;
    List<byte[]> keys =
        metadata.read(t ->
            new VolumeTable(t).isActive() ? t.keys(Table.REMOVED_VOLUMES.key(), 1) : List.of());
    if (!keys.isEmpty()) {
      seenNs = nowNs;
      waitingSinceNs = Arrays.equals(keys.getFirst(), first) ? waitingSinceNs : null;
      first = keys.getFirst();
    }
  }

  /**
   * Whether a write that has found no space should be repeated. A job that is down ends the wait.
   */
  synchronized boolean shouldRetry() {
    long nowNs = metadata.world().nanoTime();
    if (nowNs - seenNs >= MAX_WAIT_NS) {
      return false;
    }
    long sinceNs = waitingSinceNs == null ? nowNs : waitingSinceNs;
    waitingSinceNs = sinceNs;
    return nowNs - sinceNs < MAX_WAIT_NS;
  }
}
