package dev.ashlar.master.archive;

import dev.ashlar.master.raft.Replicator;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.archive.ArchiveCatalog;
import dev.ashlar.protocol.internal.archive.ArchiveFile;
import dev.ashlar.protocol.internal.archive.ArchiveFrame;
import dev.ashlar.protocol.internal.archive.LogBatch;
import dev.ashlar.protocol.message.RecoveryReply;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Copies the applied entries from the Raft log to the disks, for one chain. One thread calls {@link
 * #step}; the other methods are thread-safe.
 */
final class LogArchiver {
  /** Short enough for a second attempt within the 10 s that the archive may be behind. */
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private static final int BATCH_BYTES = 1 << 20;

  /** A new leader writes the last file again, so its Raft log must reach back that far. */
  private static final long FILE_BYTES = 8 << 20;

  private static final long FILE_ENTRIES = 10_000;
  private static final long MAX_ROUTINE_ENTRIES = 2_000;
  private static final int MAX_SAMPLES = 4_096;

  /**
   * A disk spends a hundredth of its time on the log, unless that would exceed the longest pause.
   */
  private static final int PAUSE_FACTOR = 100;

  private static final long MIN_PAUSE_NS = Duration.ofMillis(250).toNanos();
  private static final long MAX_PAUSE_NS = Duration.ofSeconds(2).toNanos();

  /** The first entry that must be archived, and has not been. */
  record Backlog(long index, long timeMs, long seenNs) {}

  final long timeline;
  final long chain;

  private final ArchiveContext context;
  private final Replicator raft;
  private final FileSeries files;
  private final AtomicLong wantedIndex = new AtomicLong(-1);
  private final AtomicBoolean wantsNewFile = new AtomicBoolean();

  /** When this first saw each of some applied indexes that are not written yet. */
  private final NavigableMap<Long, Long> appliedNs = new TreeMap<>();

  private long scannedIndex;
  private long fileBytes;
  private long pauseEndNs;
  private volatile long writtenIndex;
  private volatile long writtenNs;
  private volatile long safeIndex;
  private volatile ArchiveCatalog.@Nullable Piece tail;
  private volatile @Nullable Backlog backlog;
  private volatile boolean broken;

  private LogArchiver(ArchiveContext context, long timeline, long chain, long after) {
    this.context = context;
    this.timeline = timeline;
    this.chain = chain;
    raft = context.metadata.replicator();
    files = new FileSeries(context, timeline, chain, TIMEOUT);
    writtenIndex = after;
    scannedIndex = after;
    safeIndex = after;
    pauseEndNs = context.world.nanoTime();
    writtenNs = pauseEndNs;
  }

  /** Starts a new chain, which needs a base. */
  static LogArchiver start(ArchiveContext context, long timeline) {
    return new LogArchiver(
        context,
        timeline,
        context.world.secure().nextLong() >>> 1,
        context.metadata.replicator().appliedIndex());
  }

  /** Continues a chain by replacing its last file, if the Raft log has the same entries. */
  static Optional<LogArchiver> resume(ArchiveContext context, ArchiveFile last) {
    Optional<List<LogBatch.Item>> own =
        context.metadata.replicator().appliedEntries(last.index(), 1);
    if (own.isEmpty()
        || own.get().isEmpty()
        || ArchivedEntries.crc(own.get().getFirst()) != last.firstCrc()) {
      return Optional.empty();
    }
    LogArchiver log = new LogArchiver(context, last.timeline(), last.chain(), last.index());
    log.files.replace(last);
    log.tail = new ArchiveCatalog.Piece(last, 0);
    return Optional.of(log);
  }

  /** Every entry up to this one is on the disks. */
  long writtenIndex() {
    return writtenIndex;
  }

  /** The time since the last write. */
  long idleNs() {
    return context.world.nanoTime() - writtenNs;
  }

  /** Every entry up to this one is on the disks, or is routine. */
  long safeIndex() {
    return safeIndex;
  }

  /** The last file; null before the first one. */
  ArchiveCatalog.@Nullable Piece tail() {
    return tail;
  }

  @Nullable Backlog backlog() {
    return backlog;
  }

  /** Whether the Raft log has dropped entries that the chain still needs. */
  boolean isBroken() {
    return broken;
  }

  /** Has the entries up to an index written without a pause, even routine ones. */
  void hurry(long index) {
    wantedIndex.accumulateAndGet(index, Math::max);
  }

  /** Has the next entries written to a new file. */
  void closeFile() {
    wantsNewFile.set(true);
  }

  /** Writes a batch if one is due. Returns the time after which the next call has work, or -1. */
  long step() throws AshlarException {
    noteProgress();
    scan();
    boolean wanted = wantedIndex.get() > writtenIndex;
    if (broken
        || (backlog == null && !wanted && scannedIndex - writtenIndex < MAX_ROUTINE_ENTRIES)) {
      return -1;
    }
    long startNs = context.world.nanoTime();
    if (!wanted && startNs - pauseEndNs < 0) {
      return pauseEndNs - startNs;
    }
    List<LogBatch.Item> items = entriesAfter(writtenIndex);
    if (items.isEmpty()) {
      return -1;
    }
    long bytes = items.stream().mapToLong(item -> item.payload().length).sum();
    write(items, bytes);
    scan();
    long now = context.world.nanoTime();
    pauseEndNs =
        bytes >= BATCH_BYTES
            ? now
            : now + Math.clamp(PAUSE_FACTOR * (now - startNs), MIN_PAUSE_NS, MAX_PAUSE_NS);
    return 0;
  }

  private void noteProgress() {
    long now = context.world.nanoTime();
    appliedNs.headMap(safeIndex, true).clear();
    if (appliedNs.size() < MAX_SAMPLES
        && (appliedNs.isEmpty() || now - appliedNs.lastEntry().getValue() >= MIN_PAUSE_NS)) {
      appliedNs.putIfAbsent(raft.appliedIndex(), now);
    }
  }

  /** An archive that is writing but cannot keep up is behind too. */
  private long firstSeenNs(long index) {
    Map.Entry<Long, Long> sample = appliedNs.ceilingEntry(index);
    return sample == null ? context.world.nanoTime() : sample.getValue();
  }

  /** Passes over routine entries, up to the first other one. */
  private void scan() {
    while (backlog == null && !broken && scannedIndex < raft.appliedIndex()) {
      List<LogBatch.Item> items = raft.appliedEntries(scannedIndex, 1).orElse(null);
      broken = items == null;
      if (items == null || items.isEmpty()) {
        return;
      }

      if (ArchivedEntries.isRoutine(items.getFirst())) {
        scannedIndex = items.getFirst().index();
        safeIndex = scannedIndex;
      } else {
        backlog =
            new Backlog(
                items.getFirst().index(),
                ArchivedEntries.decode(items.getFirst()).timeNs() / 1_000_000,
                firstSeenNs(items.getFirst().index()));
      }
    }
  }

  private List<LogBatch.Item> entriesAfter(long index) {
    Optional<List<LogBatch.Item>> items = raft.appliedEntries(index, BATCH_BYTES);
    broken = items.isEmpty();
    return items.orElse(List.of());
  }

  private void write(List<LogBatch.Item> items, long bytes) throws AshlarException {
    ArchiveCatalog.Piece before = tail;
    if (wantsNewFile.getAndSet(false)
        || fileBytes >= FILE_BYTES
        || (before != null && writtenIndex - before.file().index() >= FILE_ENTRIES)) {
      files.closeFile();
    }
    LogBatch.Item last = items.getLast();
    long timeMs = ArchivedEntries.decode(last).timeNs() / 1_000_000;
    RecoveryReply.BackupInfo end =
        context.metadata.read(t ->
            new RecoveryReply.BackupInfo(
                t.cluster().cluster(),
                last.term(),
                last.index(),
                t.level(),
                timeMs,
                t.cluster().files()));
    byte[] frame =
        ArchiveFrame.encode(
            new LogBatch(end, items.stream().map(ArchivedEntries::withoutKeys).toList()));
    ArchiveCatalog.Piece written =
        files.append(
            frame, ArchiveFile.Kind.LOG, writtenIndex, ArchivedEntries.crc(items.getFirst()));
    fileBytes = bytes + (before != null && before.file().equals(written.file()) ? fileBytes : 0);
    tail = written;
    writtenNs = context.world.nanoTime();
    writtenIndex = last.index();
    scannedIndex = Math.max(scannedIndex, last.index());
    safeIndex = scannedIndex;
    Backlog waiting = backlog;
    backlog = waiting != null && waiting.index > last.index() ? waiting : null;
  }
}
