package dev.ashlar.chunkserver.heartbeat;

import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds the drives of each disk to the heartbeats. It looks them up in the background, because that
 * can hang with the disk. Only the heartbeat thread may use it.
 */
public final class DriveCache {
  private static final Logger LOG = LoggerFactory.getLogger(DriveCache.class);
  static final long REFRESH_NS = Duration.ofMinutes(1).toNanos();

  /** The timer of ashlar-smart finds a new drive within this time. */
  static final long FIRST_SMART_NS = Duration.ofMinutes(15).toNanos();

  /** See {@code ChunkServerEnvironment.drives}. */
  public interface Lookup {
    List<Drive> drives(Path directory) throws IOException;
  }

  private static final class Entry {
    volatile List<Drive> drives = List.of();
    final long firstNs;
    long dueNs;

    Entry(long dueNs) {
      firstNs = dueNs;
      this.dueNs = dueNs;
    }
  }

  private final Lookup lookup;
  private final BiConsumer<Long, Runnable> executor;
  private final LongSupplier clock;
  private final Map<Long, Entry> entries = new HashMap<>();

  /**
   * @param executor runs a job on the thread of a disk, or drops it
   */
  public DriveCache(Lookup lookup, BiConsumer<Long, Runnable> executor, LongSupplier clock) {
    this.lookup = lookup;
    this.executor = executor;
    this.clock = clock;
  }

  public List<DiskReport> addTo(List<DiskReport> reports) {
    entries.keySet().retainAll(reports.stream().map(DiskReport::disk).toList());
    return reports.stream().map(report -> report.withDrives(drives(report))).toList();
  }

  private List<Drive> drives(DiskReport report) {
    // The path and the device name of a failed disk may already belong to its successor.
    if (report.state() != DiskState.UP && report.state() != DiskState.FULL) {
      entries.remove(report.disk());
      return List.of();
    }
    long now = clock.getAsLong();
    Entry entry = entries.computeIfAbsent(report.disk(), _ -> new Entry(now));
    if (now - entry.dueNs >= 0) {
      entry.dueNs = now + REFRESH_NS;
      executor.accept(report.disk(), () -> refresh(entry, Path.of(report.path())));
    }
    boolean early = now - entry.firstNs < FIRST_SMART_NS;
    return entry.drives.stream()
        .map(drive ->
            early && drive.smartProblem().equals(Drive.NOT_COLLECTED)
                ? drive.withSmart(null, "")
                : drive)
        .toList();
  }

  private void refresh(Entry entry, Path directory) {
    try {
      entry.drives = lookup.drives(directory);
    } catch (IOException e) {
      LOG.debug("Cannot identify the drives below {}", directory, e);
    }
  }
}
