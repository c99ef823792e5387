package dev.ashlar.volume.reclaim;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.attachment.SharedLog;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.LogStatus;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogBase;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The size and garbage of every volume. An update reads the last footer of only those logs that
 * have changed. For one thread.
 */
final class VolumeCensus {

  /**
   * The minimum interval between reads of an attached or unreadable volume. A read forces a journal
   * commit, or takes seconds to fail.
   */
  private static final long REREAD_NS = Duration.ofSeconds(30).toNanos();

  private static final Duration MAX_UPDATE = Duration.ofSeconds(3);
  static final long ABANDONED_NS = Duration.ofMinutes(10).toNanos();
  private static final long NEVER_READ = -1;
  private static final long READ_FAILED = Long.MIN_VALUE;

  /** The cached figures of one log. */
  static final class Entry {
    VolumeRef name;
    Attr file;

    /** Null in a copy of the directory, and before the conversion. */
    VolumeReply.@Nullable Volume row;

    SharedLog.Bounds shared = SharedLog.Bounds.UNKNOWN;

    long sizeBytes;

    /** The data of the log alone. */
    long usedBytes;

    LogBase base = LogBase.NONE;
    long garbageBytes;

    /** Whether the log ends with a checkpoint, as after a clean detach. */
    boolean endsWithCheckpoint;

    /** When this version was first seen without a lease. */
    long unleasedNs;

    /** Why the last attempt to read or clean it has failed. */
    @Nullable Exception failure;

    /** A hash of what {@code shared} depends on. */
    private long sharedInputs;

    private long logSizeAtLastRead = NEVER_READ;
    private long nextReadNs;
    private long refreshedNs;
    private boolean unleased;

    private Entry(VolumeRef name, Attr file, long now) {
      this.name = name;
      this.file = file;
      nextReadNs = now;
      refreshedNs = now;
    }

    /**
     * Whether nobody writes it. A gateway that did not detach may be paused, with writes in memory.
     */
    boolean isAbandoned(long now) {
      return isSettled() && (endsWithCheckpoint || now - unleasedNs > ABANDONED_NS);
    }

    /** A log that has been removed or replaced since the listing has not failed. */
    void fail(Exception cause) {
      failure =
          cause instanceof AshlarException known && known.isMissing(file.inode()) ? null : cause;
    }

    /** Whether the figures are up to date and the lease was free when they were read. */
    boolean isSettled() {
      return unleased && logSizeAtLastRead == file.size();
    }
  }

  private final Catalog catalog;
  private Map<Long, Entry> entries = new LinkedHashMap<>();

  VolumeCensus(Catalog catalog) {
    this.catalog = catalog;
  }

  Collection<Entry> entries() {
    return entries.values();
  }

  @Nullable Entry entry(long inode) {
    return entries.get(inode);
  }

  /**
   * @param usedBytes the data of a volume, including that of its base
   */
  HealthReport.Provisioning totals(ToLongFunction<Entry> usedBytes) {
    return new HealthReport.Provisioning(
        entries.size(),
        entries().stream().mapToLong(entry -> entry.sizeBytes).sum(),
        entries().stream().mapToLong(usedBytes).sum());
  }

  /** A live volume. */
  record Listed(VolumeRef name, Attr file, VolumeReply.@Nullable Volume row) {}

  /** Stops after a few seconds and leaves the remaining logs to the next update. */
  void update(List<Listed> listing) throws AshlarException {
    Map<Long, Entry> present = new LinkedHashMap<>();
    long allFiles = 0;
    for (Listed listed : listing) {
      allFiles = 31 * allFiles + listed.file.inode();
      Entry entry =
          entries.getOrDefault(
              listed.file.inode(), new Entry(listed.name, listed.file, catalog.world.nanoTime()));
      entry.name = listed.name;
      entry.file = listed.file;
      entry.row = listed.row;
      present.put(listed.file.inode(), entry);
    }
    entries = present;
    Deadline deadline = new Deadline(catalog.world, MAX_UPDATE);
    // Refresh the stalest entries first, so that slow logs cannot starve the others.
    long now = catalog.world.nanoTime();
    for (Entry entry :
        entries().stream().sorted(Comparator.comparingLong(e -> e.refreshedNs - now)).toList()) {
      try {
        if (!entry.isSettled() && !deadline.expired()) {
          refresh(entry);
        }
        VolumeReply.Volume row = entry.row;
        if (row != null && entry.garbageBytes > 0 && entry.isSettled() && !deadline.expired()) {
          long inputs =
              Objects.hash(
                  allFiles,
                  entry.file.size(),
                  row.frozenBytes(),
                  row.row().content().sharedBytes(),
                  catalog.frozenLogBytes(entry.file.inode()));
          if (inputs != entry.sharedInputs) {
            entry.shared =
                new SharedLog(catalog, entry.file.inode()).bounds(LogStatus.of(row), true);
            entry.sharedInputs = inputs;
            entry.refreshedNs = catalog.world.nanoTime();
          }
        }
      } catch (AshlarException | RuntimeException e) {
        entry.logSizeAtLastRead = READ_FAILED;
        entry.fail(e);
      }
    }
  }

  private void refresh(Entry entry) throws AshlarException {
    long now = catalog.world.nanoTime();
    boolean due = now - entry.nextReadNs >= 0;
    if (entry.logSizeAtLastRead == READ_FAILED && !due) {
      return;
    }
    entry.refreshedNs = now;
    entry.unleased =
        entry.row != null
            ? entry.row.leaseHost() == null
            : catalog.fs.leaseHolder(entry.file.inode()).isEmpty();
    entry.unleasedNs = now;
    if (entry.logSizeAtLastRead != entry.file.size() && (entry.unleased || due)) {
      entry.nextReadNs = now + REREAD_NS;
      read(entry);
      entry.failure = null;
    }
  }

  private void read(Entry entry) throws AshlarException {
    try (PinnedLog log = catalog.pin(entry.name, entry.file.inode())) {
      Footer last = Footer.readLast(log);

      entry.base = Footer.readBase(log, last.position());
      entry.sizeBytes = last.volumeBytes();
      entry.usedBytes = last.mappedBlocks() * BLOCK_BYTES;
      entry.garbageBytes = (last.logBlocks() - last.mappedBlocks()) * BLOCK_BYTES;
      entry.endsWithCheckpoint = last.endsCheckpoint();
      entry.logSizeAtLastRead = log.reader().size();
    }
  }
}
