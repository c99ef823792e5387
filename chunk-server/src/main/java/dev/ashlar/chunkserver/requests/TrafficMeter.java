package dev.ashlar.chunkserver.requests;

import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.MonitorRequest.ReportTraffic;
import dev.ashlar.protocol.rpc.RpcRequest;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/** Measures the bytes that clients ask this server to read and write, and how long that takes. */
public final class TrafficMeter {
  /** The minimum interval between reports. Heartbeats are far more frequent during a rebuild. */
  private static final long MIN_INTERVAL_MS = 900;

  private final String server;
  private final LongSupplier clockNs;
  private final AtomicLong readBytes = new AtomicLong();
  private final AtomicLong writtenBytes = new AtomicLong();
  private final Latency reads = new Latency();
  private final Latency writes = new Latency();
  private long intervalStartNs;
  private boolean wasBusy;

  public TrafficMeter(String server, LongSupplier clockNs) {
    this.server = server;
    this.clockNs = clockNs;
    intervalStartNs = clockNs.getAsLong();
  }

  /** The number and the total time of the answered requests of one kind. */
  private final class Latency implements LongConsumer {
    final AtomicLong requests = new AtomicLong();
    final AtomicLong nanos = new AtomicLong();

    @Override
    public void accept(long startNs) {
      nanos.addAndGet(clockNs.getAsLong() - startNs);
      requests.incrementAndGet();
    }
  }

  /** Counts client traffic, and returns the request to answer in place of this one. Thread-safe. */
  public RpcRequest measure(RpcRequest request) {
    int written = request.payload().readableBytes();
    if (written > 0 || request.message() instanceof ChunkRequest.SealBlock) {
      writtenBytes.addAndGet(written);
      return new TimedRequest(request, clockNs.getAsLong(), writes);
    }
    long read = clientReadBytes(request.message());
    if (read == 0) {
      return request;
    }
    readBytes.addAndGet(read);
    return new TimedRequest(request, clockNs.getAsLong(), reads);
  }

  /**
   * Skips rebuilds and scrubs, which use a token for all chunks, and journal folds, which request
   * far more bytes than a record has.
   */
  private static long clientReadBytes(Message request) {
    return switch (request) {
      case ChunkRequest.ReadBlock read
          when read.token().chunk() != BlockToken.ANY_CHUNK
              && read.token().group() != JournalFormat.GROUP ->
          Math.clamp(read.length(), 0, BlockReads.MAX_READ_BYTES);
      case ChunkRequest.ReadBlocks batch ->
          batch.reads().stream().mapToLong(TrafficMeter::clientReadBytes).sum();
      default -> 0;
    };
  }

  /** Returns the next report, unless it is too early or the server remains idle. For one thread. */
  public Optional<ReportTraffic> takeReport() {
    long now = clockNs.getAsLong();
    long intervalMs = TimeUnit.NANOSECONDS.toMillis(now - intervalStartNs);
    if (intervalMs < MIN_INTERVAL_MS) {
      return Optional.empty();
    }
    intervalStartNs = now;
    long readRate = readBytes.getAndSet(0) * 1000 / intervalMs;
    long writeRate = writtenBytes.getAndSet(0) * 1000 / intervalMs;
    ReportTraffic report =
        new ReportTraffic(
            server,
            readRate,
            writeRate,
            intervalMs,
            reads.requests.getAndSet(0),
            reads.nanos.getAndSet(0) / 1000,
            writes.requests.getAndSet(0),
            writes.nanos.getAndSet(0) / 1000);
    boolean busy = readRate + writeRate + report.reads() + report.writes() > 0;
    boolean due = busy || wasBusy;
    wasBusy = busy;
    return due ? Optional.of(report) : Optional.empty();
  }
}
