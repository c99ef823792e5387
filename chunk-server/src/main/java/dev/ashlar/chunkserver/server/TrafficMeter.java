package dev.ashlar.chunkserver.server;

import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.MonitorRequest.ReportTraffic;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/** Measures the bytes that clients ask this server to read and write. */
final class TrafficMeter {
  /** The minimum interval between reports. Heartbeats are far more frequent during a rebuild. */
  private static final long MIN_INTERVAL_MS = 900;

  private final String server;
  private final LongSupplier clockNs;
  private final AtomicLong readBytes = new AtomicLong();
  private final AtomicLong writtenBytes = new AtomicLong();
  private long intervalStartNs;
  private boolean wasBusy;

  TrafficMeter(String server, LongSupplier clockNs) {
    this.server = server;
    this.clockNs = clockNs;
    intervalStartNs = clockNs.getAsLong();
  }

  /**
   * Counts client traffic; thread-safe. It skips rebuilds and scrubs, which use a token for all
   * chunks, and journal folds, which request far more bytes than a record has.
   */
  void count(Message request, int payloadBytes) {
    if (payloadBytes > 0) {
      writtenBytes.addAndGet(payloadBytes);
    } else if (request instanceof ChunkRequest.ReadBlock read
        && read.token().chunk() != BlockToken.ANY_CHUNK
        && read.token().group() != JournalFormat.GROUP) {
      readBytes.addAndGet(Math.clamp(read.length(), 0, BlockReads.MAX_READ_BYTES));
    } else if (request instanceof ChunkRequest.ReadBlocks batch) {
      batch.reads().forEach(read -> count(read, 0));
    }
  }

  /** Returns the next report, unless it is too early or the server remains idle. For one thread. */
  Optional<ReportTraffic> takeReport() {
    long now = clockNs.getAsLong();
    long intervalMs = TimeUnit.NANOSECONDS.toMillis(now - intervalStartNs);
    if (intervalMs < MIN_INTERVAL_MS) {
      return Optional.empty();
    }
    intervalStartNs = now;
    long readRate = readBytes.getAndSet(0) * 1000 / intervalMs;
    long writeRate = writtenBytes.getAndSet(0) * 1000 / intervalMs;
    boolean busy = readRate + writeRate > 0;
    boolean due = busy || wasBusy;
    wasBusy = busy;
    return due
        ? Optional.of(new ReportTraffic(server, readRate, writeRate, intervalMs))
        : Optional.empty();
  }
}
