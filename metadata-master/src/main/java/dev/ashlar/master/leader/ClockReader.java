package dev.ashlar.master.leader;

import dev.ashlar.protocol.message.ClockReading;
import java.util.LongSummaryStatistics;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Reads the clocks of the cluster for one term of leadership. Thread-safe. */
final class ClockReader {
  private final long leader;
  private final LongSupplier nanoTime;
  private final LongSupplier wallMs;
  private final Supplier<Optional<LongSummaryStatistics>> serverOffsetsMs;
  private final long beganNs;
  private final long beganMs;

  /**
   * @param serverOffsetsMs how far the wall clock of each other server is ahead of the leader's;
   *     empty while servers have yet to report
   */
  ClockReader(
      long leader,
      LongSupplier nanoTime,
      LongSupplier wallMs,
      Supplier<Optional<LongSummaryStatistics>> serverOffsetsMs) {
    this.leader = leader;
    this.nanoTime = nanoTime;
    this.wallMs = wallMs;
    this.serverOffsetsMs = serverOffsetsMs;
    beganNs = nanoTime.getAsLong();
    beganMs = wallMs.getAsLong();
  }

  /** Takes a reading. The wall clock of the term's start is included, which exposes later jumps. */
  Optional<ClockReading> read() {
    long monotonicMs = (nanoTime.getAsLong() - beganNs) / 1_000_000;
    long nowMs = wallMs.getAsLong();
    return serverOffsetsMs
        .get()
        .map(offsets -> {
          offsets.accept(0);
          offsets.accept(beganMs + monotonicMs - nowMs);
          return new ClockReading(
              leader, monotonicMs, nowMs + offsets.getMin(), nowMs + offsets.getMax());
        });
  }
}
