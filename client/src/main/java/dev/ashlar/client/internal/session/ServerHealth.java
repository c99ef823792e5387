package dev.ashlar.client.internal.session;

import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the recent latency and failures of chunk servers, to decide when a read is late and which
 * servers to avoid. It only affects speed: an avoided server is still used if too few others are
 * left. Thread-safe.
 */
public final class ServerHealth {
  private static final long MS = 1_000_000;

  /** The lowest threshold for a late reply. */
  private static final long FLOOR_NS = 50 * MS;

  /** The threshold for a server with few samples. */
  private static final long UNKNOWN_NS = 250 * MS;

  private static final long CEILING_NS = 2_000 * MS;

  /** How long a server is avoided after it was slow once, and after it failed once. */
  private static final long SLOW_AVOID_NS = 250 * MS;

  private static final long FAILED_AVOID_NS = 2_000 * MS;
  private static final long MAX_AVOID_NS = 30_000 * MS;

  /** The interval between probes of a suspect server. */
  private static final long PROBE_INTERVAL_NS = 2_000 * MS;

  /**
   * A server that has refused a batch of reads is asked again after this time, in case it was
   * upgraded.
   */
  private static final long NO_BATCHES_NS = 60_000 * MS;

  /** A writer waits several times the usual latency, because dropping a block costs a repair. */
  private static final int WRITE_PATIENCE_FACTOR = 6;

  private static final long MIN_WRITE_PATIENCE_NS = 600 * MS;

  private static final int SAMPLES = 64;

  private final Map<String, Server> servers = new ConcurrentHashMap<>();
  private final LongSupplier nanoClock;

  public ServerHealth(LongSupplier nanoClock) {
    this.nanoClock = nanoClock;
  }

  private static final class Server {
    private final long[] samples = new long[SAMPLES];
    private int count;
    private long lateNs = UNKNOWN_NS;
    private long writePatienceNs = CEILING_NS;
    private @Nullable Long refusedBatchNs;
    private long avoidUntilNs;
    private long avoidForNs;

    synchronized void recordLatency(long tookNs) {
      samples[count++ % SAMPLES] = tookNs;
      if (tookNs <= lateNs) {
        avoidForNs = 0;
      }
      if (count < 8 || count % 8 == 0) {
        long[] sorted = Arrays.copyOf(samples, Math.min(count, SAMPLES));
        Arrays.sort(sorted);
        long p95 = sorted[Math.min(sorted.length - 1, sorted.length * 95 / 100)];
        writePatienceNs =
            count < 3
                ? CEILING_NS
                : Math.clamp(WRITE_PATIENCE_FACTOR * p95, MIN_WRITE_PATIENCE_NS, CEILING_NS);
        lateNs = Math.clamp(p95 + p95 / 2, count < 8 ? UNKNOWN_NS : FLOOR_NS, CEILING_NS);
      }
    }

    synchronized void avoid(long nowNs, long firstNs) {
      if (avoidForNs != 0 && nowNs - avoidUntilNs < 0) {
        return; // concurrent failures count once
      }
      avoidForNs = Math.clamp(avoidForNs * 2, firstNs, MAX_AVOID_NS);
      avoidUntilNs = nowNs + avoidForNs;
    }

    synchronized boolean avoided(long nowNs) {
      return avoidForNs != 0 && nowNs - avoidUntilNs < 0;
    }

    synchronized boolean isSuspect() {
      return avoidForNs != 0;
    }

    synchronized boolean claimProbe(long nowNs) {
      if (avoided(nowNs)) {
        return false;
      }
      avoidUntilNs = nowNs + PROBE_INTERVAL_NS;
      return true;
    }

    synchronized long lateNs() {
      return lateNs;
    }

    synchronized long writePatienceNs() {
      return writePatienceNs;
    }

    synchronized void refusedBatch(long nowNs) {
      refusedBatchNs = nowNs;
    }

    synchronized boolean takesBatches(long nowNs) {
      return refusedBatchNs == null || nowNs - refusedBatchNs > NO_BATCHES_NS;
    }
  }

  private Server server(String address) {
    return servers.computeIfAbsent(address, a -> new Server());
  }

  /** Records the latency of a successful request. */
  public void recordLatency(String address, long tookNs) {
    server(address).recordLatency(tookNs);
  }

  /** Avoids a failed server for some seconds, doubling with each consecutive failure. */
  public void recordFailure(String address) {
    server(address).avoid(nanoClock.getAsLong(), FAILED_AVOID_NS);
  }

  /** Avoids a server briefly after a hedged request beat it, doubling each consecutive time. */
  public void recordSlow(String address) {
    server(address).avoid(nanoClock.getAsLong(), SLOW_AVOID_NS);
  }

  public boolean isAvoided(String address) {
    return server(address).avoided(nanoClock.getAsLong());
  }

  /** Whether the server was avoided and has not replied in time since. */
  public boolean isSuspect(String address) {
    return server(address).isSuspect();
  }

  /**
   * Returns true to one caller per interval, who then probes the suspect server in parallel with
   * others, so that no read waits for it.
   */
  public boolean claimProbe(String address) {
    return server(address).claimProbe(nanoClock.getAsLong());
  }

  /** The time after which a read from this server is late. */
  public long lateNs(String address) {
    return server(address).lateNs();
  }

  /**
   * The time after which a write may go on without this server. Longest while it is slow or
   * unknown.
   */
  public long writePatienceNs(String address) {
    return server(address).writePatienceNs();
  }

  /** Records that a server is too old for batched reads. It logs a warning for each. */
  public void recordRefusedBatch(String address) {
    server(address).refusedBatch(nanoClock.getAsLong());
  }

  public boolean takesBatches(String address) {
    return server(address).takesBatches(nanoClock.getAsLong());
  }
}
