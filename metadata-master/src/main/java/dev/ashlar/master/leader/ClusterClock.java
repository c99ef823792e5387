package dev.ashlar.master.leader;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.state.table.RowChanges;
import dev.ashlar.protocol.internal.health.HealthCode;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Checks the leader's wall clock against its monotonic clock and against the clocks of the other
 * servers, during one term. Thread-safe.
 *
 * <p>Each clock is kept as its <em>origin</em>: the wall time at which the leader's monotonic clock
 * was zero. An origin changes only when its clock is set.
 */
public final class ClusterClock {
  private static final long MAX_SKEW_MS = RowChanges.MAX_SKEW_NS / 1_000_000;

  /** A forward jump of the wall clock is trusted once it has lasted this long. */
  private static final long TRUST_JUMP_MS = Duration.ofDays(1).toMillis();

  /** The clock of a server that has been silent this long is ignored. */
  private static final long SILENCE_MS = Duration.ofMinutes(1).toMillis();

  /**
   * @param host empty for a master
   */
  private record Witness(String host, long originMs, long heardMs) {}

  private final LongSupplier nanoTime;
  private final LongSupplier wallMs;
  private final Map<String, Witness> witnesses = new TreeMap<>();
  private long trustedOriginMs;
  private long trustedAtMs;

  /**
   * @param gapMs how far the log's time jumped forward shortly before this term
   */
  ClusterClock(LongSupplier nanoTime, LongSupplier wallMs, long gapMs) {
    this.nanoTime = nanoTime;
    this.wallMs = wallMs;
    trustedAtMs = monotonicMs();
    trustedOriginMs = wallMs.getAsLong() - gapMs - trustedAtMs;
  }

  private long monotonicMs() {
    return Math.floorDiv(nanoTime.getAsLong(), 1_000_000);
  }

  /**
   * @param clockMs 0 from a server whose release does not report its clock
   */
  synchronized void record(String server, String host, long clockMs) {
    if (clockMs != 0) {
      witnesses.put(server, new Witness(host, clockMs - monotonicMs(), monotonicMs()));
    }
  }

  /** Checks the wall clock for jumps. Call it regularly: a jump is dated to the previous call. */
  synchronized void run() {
    long now = monotonicMs();
    long origin = wallMs.getAsLong() - now;
    witnesses.values().removeIf(witness -> now - witness.heardMs > SILENCE_MS);
    if (origin - trustedOriginMs <= MAX_SKEW_MS || now - trustedAtMs > TRUST_JUMP_MS) {
      trustedOriginMs = origin;
      trustedAtMs = now;
    }
  }

  /** The lower median of the hosts' clocks, or the leader's clock if it is close to that. */
  synchronized long agreedMs() {
    List<Long> origins =
        witnesses.values().stream()
            .filter(witness -> !witness.host.isEmpty())
            .collect(Collectors.toMap(Witness::host, Witness::originMs, Math::min))
            .values()
            .stream()
            .sorted()
            .toList();
    long own = wallMs.getAsLong();
    long median = origins.isEmpty() ? own : origins.get((origins.size() - 1) / 2) + monotonicMs();
    return Math.abs(median - own) <= MAX_SKEW_MS ? own : median;
  }

  /**
   * A time by which data may expire. It can be late by a day, but one wrong clock cannot advance
   * it.
   */
  public synchronized long trustedMs() {
    run();
    return Math.min(agreedMs(), trustedOriginMs + monotonicMs());
  }

  /** How far the clocks of the other servers are ahead of the leader's, in ms. */
  public synchronized LongSummaryStatistics offsets() {
    return witnesses.values().stream().mapToLong(this::offsetMs).summaryStatistics();
  }

  private long offsetMs(Witness witness) {
    return witness.originMs + monotonicMs() - wallMs.getAsLong();
  }

  synchronized List<Problem> healthReasons(String leader) {
    return witnesses.entrySet().stream()
        .filter(each -> Math.abs(offsetMs(each.getValue())) > MAX_SKEW_MS)
        .map(each ->
            Problem.of(
                    HealthCode.CLOCK_SKEW,
                    "The clock of %s shows %s, but that of the leader %s shows %s"
                        .formatted(
                            each.getKey(),
                            shown(each.getValue().originMs + monotonicMs()),
                            leader,
                            shown(wallMs.getAsLong())),
                    "Synchronize the clocks of all hosts, for example with chrony or systemd-timesyncd")
                .about(each.getKey()))
        .toList();
  }

  private static Instant shown(long ms) {
    return Instant.ofEpochSecond(ms / 1000);
  }
}
