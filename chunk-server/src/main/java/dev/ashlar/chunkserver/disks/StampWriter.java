package dev.ashlar.chunkserver.disks;

import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterRequest.DiskHistory;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the masters' latest stamp on one disk, at a bounded rate. The stamp marks a point in the
 * metadata's history, so that a leader can detect metadata that is older than the disks. Not
 * thread-safe.
 */
final class StampWriter {
  private static final Logger LOG = LoggerFactory.getLogger(StampWriter.class);
  private static final long INTERVAL_NS = TimeUnit.SECONDS.toNanos(5);

  private final ServedDisk disk;
  private final World world;
  private long nextWriteNs;
  private boolean failing;

  StampWriter(ServedDisk disk, World world) {
    this.disk = disk;
    this.world = world;
    nextWriteNs = world.nanoTime();
  }

  void flushIfDue() {
    if (world.nanoTime() - nextWriteNs >= 0) {
      flush();
    }
  }

  void flush() {
    byte[] latest = disk.stamp();
    DiskReport report = disk.store().report();
    DiskHistory stored = report.history();
    if (latest.length == 0
        || stored == null
        || Arrays.equals(latest, stored.stamp())
        || report.state() == DiskState.FAILED) {
      return;
    }
    nextWriteNs = world.nanoTime() + INTERVAL_NS;
    try {
      disk.store().storeStamp(latest);
      failing = false;
    } catch (IOException e) {
      if (!failing) {
        LOG.warn(
            "Cannot store the masters' stamp in {}, will retry: {}", disk.path(), e.getMessage());
      }
      failing = true;
    }
  }
}
