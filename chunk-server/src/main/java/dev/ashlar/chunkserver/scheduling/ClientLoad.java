package dev.ashlar.chunkserver.scheduling;

import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.message.ChunkRequest;
import java.util.function.LongSupplier;

/** Tracks recent client traffic, so that background work can yield to it. Thread-safe. */
public final class ClientLoad {
  private static final long RECENT_NS = 100_000_000;

  /** A small request counts as this many bytes. */
  private static final int MIN_REQUEST_BYTES = 32 << 10;

  /** This many bytes within one interval are heavy load: 8 MiB or 256 requests a second. */
  private static final int HEAVY_BYTES = 8 << 20;

  /** A request that takes longer than this has waited for a slow disk. */
  private static final long SEEK_NS = 4_000_000;

  /** So much of such waiting is heavy load too. A hard disk is saturated far below those rates. */
  private static final long HEAVY_WAIT_NS = 200_000_000;

  private static final long INTERVAL_NS = 1_000_000_000;

  private final LongSupplier clockNs;
  private long lastNs;
  private long intervalStartNs;
  private long intervalBytes;
  private long intervalWaitNs;
  private long heavyUntilNs;
  private long waitingUntilNs;

  public ClientLoad(LongSupplier clockNs) {
    this.clockNs = clockNs;
    intervalStartNs = clockNs.getAsLong();
    heavyUntilNs = intervalStartNs;
    waitingUntilNs = intervalStartNs;
    lastNs = intervalStartNs - INTERVAL_NS;
  }

  /** Records a client request with little or no payload. */
  public void recordRequest() {
    recordRequest(0);
  }

  /** Records a client request that reads or writes this many bytes. */
  public void recordRequest(int bytes) {
    record(Math.max(bytes, MIN_REQUEST_BYTES), 0);
  }

  /** Returns the action that ends a client's wait for a disk, which begins now. */
  public Runnable beginWait() {
    long startNs = clockNs.getAsLong();
    return () -> record(0, clockNs.getAsLong() - startNs);
  }

  private synchronized void record(int bytes, long waitNs) {
    lastNs = clockNs.getAsLong();
    if (lastNs - intervalStartNs >= INTERVAL_NS) {
      intervalStartNs = lastNs;
      intervalBytes = 0;
      intervalWaitNs = 0;
    }
    intervalBytes += bytes;
    intervalWaitNs += waitNs > SEEK_NS ? waitNs : 0;
    if (intervalWaitNs >= HEAVY_WAIT_NS) {
      waitingUntilNs = lastNs + INTERVAL_NS;
    }
    if (intervalBytes >= HEAVY_BYTES) {
      heavyUntilNs = lastNs + INTERVAL_NS;
    }
  }

  /** Whether any client was served just now. */
  public synchronized boolean busy() {
    return clockNs.getAsLong() - lastNs < RECENT_NS;
  }

  /** Whether any client was served within the last second. */
  public synchronized boolean active() {
    return clockNs.getAsLong() - lastNs < INTERVAL_NS;
  }

  /** Whether clients ask for so much that they compete with background work for throughput. */
  synchronized boolean heavy() {
    return clockNs.getAsLong() - heavyUntilNs < 0 || waitsForDisks();
  }

  /** Whether clients spend much time waiting for slow disks. */
  synchronized boolean waitsForDisks() {
    return clockNs.getAsLong() - waitingUntilNs < 0;
  }

  /**
   * A token for all chunks marks another server's rebuild or scrub, which does not count as client
   * load.
   */
  public static boolean isBackground(ChunkRequest.ReadBlock read) {
    return read.token().chunk() == BlockToken.ANY_CHUNK;
  }
}
