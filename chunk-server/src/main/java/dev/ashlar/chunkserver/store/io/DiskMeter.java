package dev.ashlar.chunkserver.store.io;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Measures the {@link DiskCondition} of one disk. Thread-safe; never blocks.
 *
 * <p>A busy disk must not look slow. So the requests that are at the disk together share the time
 * that passes, and a large request counts as several: a hard disk transfers about one MiB in the
 * time of a seek.
 */
public final class DiskMeter {
  private static final double UNIT_BYTES = 1 << 20;

  /** A latency covers one or two such periods. */
  private static final long PERIOD_NS = 5_000_000_000L;

  /** At most this many requests reach the drive for one of ours, with those of the file system. */
  private static final int AMPLIFICATION = 8;

  private static final long RECENT_ERROR_NS = 300_000_000_000L;
  private static final int MAX_RECENT_ERRORS = 1_000;
  private static final int MAX_UNREADABLE = 10_000;

  /** A probe moves fewer bytes. */
  private static final int MIN_USE_BYTES = 256;

  /** A read that takes longer has come from the platters. */
  private static final long SEEK_NS = 2_000_000;

  private final LongSupplier clockNs;
  private final DiskRest rest;
  private final SequencedSet<Request> running = new LinkedHashSet<>();
  private final Latency reads;
  private final Latency writes;
  private final Deque<Long> recentErrorsNs = new ArrayDeque<>();

  /** A clock that runs slower by the number of running requests. */
  private long sharedNs;

  private long sharedUntilNs;
  private long errors;

  /** The work of this disk since the last call of {@link #drivesWorked}. */
  private double ownWork;

  private long driveWork = -1;
  private long driveWorkNs;
  private long foreignLoad;
  private long readErrors;
  private long writeErrors;
  private long journalErrors;

  /** The last blocks and journal records that could not be read, oldest first. */
  private final SequencedSet<BlockKey> unreadable = new LinkedHashSet<>();

  /** A thread's work that may wait for the disk. */
  public final class Request implements AutoCloseable {
    private final long startNs = clockNs.getAsLong();
    private final boolean afterRest = rest.mayBeAsleep(startNs);

    private Request() {}

    @Override
    public void close() {
      end(this);
    }
  }

  /** The mean service time of one kind of request. */
  private static final class Latency {
    private long periodNs;
    private long sampledNs;
    private double ns;
    private double units;
    private double earlierNs;
    private double earlierUnits;

    Latency(long nowNs) {
      periodNs = nowNs;
      sampledNs = nowNs - 2 * PERIOD_NS;
    }

    void add(long costNs, double work, long nowNs) {
      if (nowNs - periodNs >= PERIOD_NS) {
        boolean adjacent = nowNs - periodNs < 2 * PERIOD_NS;
        earlierNs = adjacent ? ns : 0;
        earlierUnits = adjacent ? units : 0;
        ns = 0;
        units = 0;
        periodNs = nowNs;
      }
      ns += costNs;
      units += work;
      sampledNs = nowNs;
    }

    long micros() {
      return (long) Math.ceil((ns + earlierNs) / Math.max(1, units + earlierUnits) / 1000);
    }

    boolean isStale(long nowNs) {
      return nowNs - sampledNs >= 2 * PERIOD_NS;
    }
  }

  public DiskMeter(LongSupplier clockNs) {
    this.clockNs = clockNs;
    sharedUntilNs = clockNs.getAsLong();
    rest = new DiskRest(sharedUntilNs);
    reads = new Latency(sharedUntilNs);
    writes = new Latency(sharedUntilNs);
  }

  /** Ends the regular probes of this disk, and expects it to spin down when it is not used. */
  public synchronized void allowRest(DiskCondition.Medium medium) {
    rest.allow(medium);
  }

  public synchronized Request begin() {
    var _ = now();
    Request request = new Request();
    running.add(request);
    return request;
  }

  private synchronized void end(Request request) {
    var _ = now();
    running.remove(request);
    if ((sharedUntilNs - request.startNs) / 1_000_000 >= DiskCondition.MIN_WAKING_MS) {
      rest.answered(sharedUntilNs);
    }
  }

  /** The start of an I/O within a {@link Request}, for {@link #read} and {@link #wrote}. */
  public synchronized long now() {
    long nowNs = clockNs.getAsLong();
    sharedNs += (nowNs - sharedUntilNs) / Math.max(1, running.size());
    sharedUntilNs = nowNs;
    return sharedNs;
  }

  public synchronized void read(long start, int count, long bytes) {
    if (add(reads, start, count, bytes) >= SEEK_NS) {
      rest.answered(sharedUntilNs);
    }
  }

  public synchronized void wrote(long start, int syncs, long bytes) {
    var _ = add(writes, start, syncs, bytes);
    if (syncs > 0) {
      synced();
    }
  }

  /** Has the disk probed soon, because other work wakes it anyway. */
  public synchronized void check() {
    rest.check(clockNs.getAsLong());
  }

  /** Notes a sync that is not measured. */
  public synchronized void synced() {
    rest.answered(clockNs.getAsLong());
  }

  /** Returns the request's share of the time. A spin-up is no latency. */
  private long add(Latency kind, long start, int requests, long bytes) {
    long costNs = now() - start;
    double work = requests + bytes / UNIT_BYTES;
    if (!isWaking()) {
      kind.add(costNs, work, sharedUntilNs);
    }
    if (bytes >= MIN_USE_BYTES) {
      rest.used(sharedUntilNs);
    }
    ownWork += work;
    return costNs;
  }

  /**
   * Notes the requests and MiB that the disk's drives have served so far, for all programs; 0 if
   * that is unknown. The count drops when the kernel has lost a drive.
   */
  public synchronized void drivesWorked(long total) {
    long nowNs = clockNs.getAsLong();
    if (total < driveWork) {
      rest.check(nowNs);
    } else if (driveWork >= 0 && nowNs - driveWorkNs < PERIOD_NS) {
      return;
    }
    double foreign = total - driveWork - AMPLIFICATION * ownWork;
    foreignLoad =
        driveWork <= 0 || total < driveWork
            ? 0
            : (long) Math.max(0, foreign * 1e9 / (nowNs - driveWorkNs));
    driveWork = total;
    driveWorkNs = nowNs;
    ownWork = 0;
  }

  /**
   * Counts a failed read.
   *
   * @param block the block that could not be read, if any
   */
  public synchronized void failed(@Nullable BlockKey block) {
    errors++;
    if (block == null || isNewFault(block)) {
      readErrors++;
      noteRecentError();
    }
  }

  /** Counts a journal record that fails its checksums. */
  public synchronized void journalDamaged(BlockKey record) {
    if (isNewFault(record)) {
      journalErrors++;
    }
  }

  private boolean isNewFault(BlockKey block) {
    boolean added = unreadable.add(block);
    while (unreadable.size() > MAX_UNREADABLE) {
      unreadable.removeFirst();
    }
    return added;
  }

  /** Counts a failed write or sync. */
  public synchronized void writeFailed() {
    errors++;
    writeErrors++;
    noteRecentError();
  }

  private void noteRecentError() {
    recentErrorsNs.add(clockNs.getAsLong());
    if (recentErrorsNs.size() > MAX_RECENT_ERRORS) {
      recentErrorsNs.remove();
    }
  }

  /** Whether a read of this block has failed. */
  public synchronized boolean couldNotRead(BlockKey block) {
    return unreadable.contains(block);
  }

  /** Takes over the errors from the time before the disk was opened again. */
  public void continueFrom(DiskMeter earlier) {
    DiskCondition counts;
    List<BlockKey> blocks;
    Deque<Long> recent;
    synchronized (earlier) {
      counts = earlier.condition(false, null);
      blocks = List.copyOf(earlier.unreadable);
      recent = new ArrayDeque<>(earlier.recentErrorsNs);
    }
    synchronized (this) {
      errors += counts.errors();
      readErrors += counts.readErrors();
      writeErrors += counts.writeErrors();
      journalErrors += counts.journalErrors();
      blocks.reversed().forEach(unreadable::addFirst);
      recent.reversed().forEach(recentErrorsNs::addFirst);
    }
  }

  /** Whether no read has been measured for a while, and the disk is not left to rest. */
  public synchronized boolean needsRead() {
    return needsProbe(reads, false);
  }

  public synchronized boolean needsWrite() {
    return needsProbe(writes, true);
  }

  private boolean needsProbe(Latency kind, boolean write) {
    long nowNs = clockNs.getAsLong();
    boolean erring =
        !recentErrorsNs.isEmpty() && nowNs - recentErrorsNs.getLast() <= RECENT_ERROR_NS;
    boolean looksWell = !erring && kind.micros() > 0 && !rest.isLate(write, kind.micros());
    return rest.wantsProbe(looksWell, nowNs) && kind.isStale(nowNs);
  }

  /** A late request counts for nothing once no probe can confirm it any more. */
  private long micros(Latency kind, boolean write) {
    return rest.isLate(write, kind.micros()) && !rest.isWatched(clockNs.getAsLong())
        ? 0
        : kind.micros();
  }

  /** See {@link DiskCondition#resting}. */
  public synchronized boolean isResting() {
    return running.isEmpty() ? rest.mayBeAsleep(clockNs.getAsLong()) : running.getFirst().afterRest;
  }

  /** Whether the oldest request may be waiting for the disk to spin up. */
  synchronized boolean isWaking() {
    return isResting() && DiskCondition.isSpinUp(stalledNs() / 1_000_000);
  }

  /** How long the oldest request has been running. It grows without bound on a hung disk. */
  public synchronized long stalledNs() {
    return running.isEmpty() ? 0 : clockNs.getAsLong() - running.getFirst().startNs;
  }

  /** The server adds the stall, because only it can tell a pause of the process from one. */
  public synchronized DiskCondition condition(boolean readOnly, @Nullable Boolean hardDisk) {
    long nowNs = clockNs.getAsLong();
    while (!recentErrorsNs.isEmpty() && nowNs - recentErrorsNs.getFirst() > RECENT_ERROR_NS) {
      recentErrorsNs.remove();
    }
    return new DiskCondition(
        0,
        false,
        readOnly,
        micros(reads, false),
        readOnly ? 0 : micros(writes, true),
        errors,
        recentErrorsNs.size(),
        hardDisk == null
            ? DiskCondition.Medium.UNKNOWN
            : hardDisk ? DiskCondition.Medium.HARD_DISK : DiskCondition.Medium.FAST,
        foreignLoad,
        readErrors,
        writeErrors,
        journalErrors,
        false);
  }
}
