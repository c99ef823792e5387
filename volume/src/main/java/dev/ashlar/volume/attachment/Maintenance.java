package dev.ashlar.volume.attachment;

import dev.ashlar.client.FileChange;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.VolumeUse;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.ChangeFeed;
import dev.ashlar.volume.catalog.LogStatus;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.DefragmentationPass;
import dev.ashlar.volume.engine.FreeSpace;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.store.Layering;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The two background threads of a writable volume: one writes the log, the other cleans and
 * defragments it. Without writes or work, the volume rests: it neither asks the leader nor scans
 * its segments until the {@link ChangeFeed} or the gauges of the process report a change.
 */
final class Maintenance {
  private static final Logger LOG = LoggerFactory.getLogger(Maintenance.class);

  /**
   * The interval of automatic flushes and of catalog checks, and the time until a volume is idle.
   */
  private static final long INTERVAL_NS = 1_000_000_000;

  /** A volume rests this long after its last write or work, when the free space shows them. */
  private static final long REST_NS = 3 * INTERVAL_NS;

  /** The age of the measurements that the resting volumes of a process share. */
  private static final long RESTING_GAUGE_NS = 30 * INTERVAL_NS;

  private static final int REFRESHES_PER_CONFIRMATION = 10;
  private static final long CLEANER_POLL_NS = 100_000_000;

  /** With fewer requests in a second, or as many times 256 KiB, a volume counts as idle. */
  private static final int BUSY_REQUESTS = 50;

  private static final Duration STORE_PATIENCE = Duration.ofMinutes(1);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

  private final Catalog catalog;
  private final World world;
  private final VolumeRef name;
  private final LeasedLog log;
  private final Volume volume;
  private final DefragmentationPass pass;
  private final CleanerReport report;
  private final WriteThrottle throttle;
  private final Deadline storeProgress;
  private final LongAdder requests = new LongAdder();
  private final AtomicInteger runningWrites = new AtomicInteger();
  private final WorkerThread writer;
  private final WorkerThread cleaner;
  private final ChangeFeed.Subscription changes;
  private volatile long lastWriteNs;
  private volatile long lastFlushNs;
  private volatile long lastWorkNs;
  private Policy policy;
  private long freeBytes;
  private @Nullable Conditions scanned;
  private SharedLog.Bounds bounds = SharedLog.Bounds.UNKNOWN;
  private long lastRefreshNs;
  private long refreshes;
  private long lastBusyNs;
  private boolean degraded;
  private boolean wasResting;

  /** Apart from writes, only these give the cleaner new work. */
  private record Conditions(SharedLog.Bounds bounds, long freeBytes, boolean degraded) {}

  Maintenance(
      Catalog catalog,
      VolumeRef name,
      Policy policy,
      LeasedLog log,
      Volume volume,
      World.Signal batchFull,
      CleanerReport report) {
    this.report = report;
    throttle = new WriteThrottle(catalog.world);
    storeProgress = new Deadline(catalog.world, STORE_PATIENCE);
    pass = new DefragmentationPass(catalog.world::nanoTime, catalog.defragmentation);
    this.catalog = catalog;
    this.name = name;
    this.policy = policy;
    this.log = log;
    this.volume = volume;
    world = catalog.world;
    writer = new WorkerThread(world, "volume-writer-" + name, batchFull);
    cleaner = new WorkerThread(world, "volume-cleaner-" + name);
    lastFlushNs = world.nanoTime();
    lastWriteNs = lastFlushNs;
    lastBusyNs = lastFlushNs;
    lastWorkNs = lastFlushNs;
    changes = catalog.changes.subscribe(this::concerns);
  }

  /** Changes of the log and its snapshots, and the removal of any volume that may be a clone. */
  private boolean concerns(FileChange change) {
    return change.inode() == log.inode()
        || change.name().startsWith(name + "@")
        || (change.kind() == FileChange.Kind.DELETED && !change.name().contains("@"));
  }

  void start() throws AshlarException {
    refresh(false);
    writer.start(() -> repeat("Writing", this::write, writer, INTERVAL_NS, _ -> {}));
    cleaner.start(() -> {
      repeat("Cleaning", this::clean, cleaner, CLEANER_POLL_NS, report::record);
      report.record(null);
      changes.close();
    });
  }

  void noteRequest(int bytes) {
    requests.add(1 + (bytes >> 18));
  }

  /** The caller must call {@link #endWrite}. */
  void beginWrite() {
    boolean rested = isResting();
    runningWrites.incrementAndGet();
    lastWriteNs = world.nanoTime();
    if (rested) {
      cleaner.wake();
    }
  }

  void endWrite() {
    lastWorkNs = world.nanoTime();
    runningWrites.decrementAndGet();
  }

  /** A write or an overdue flush may be waiting for space, which needs the cleaner. */
  private boolean isResting() {
    long now = world.nanoTime();
    return runningWrites.get() == 0 && now - lastFlushNs < REST_NS && now - lastWorkNs >= REST_NS;
  }

  /** Postpones the automatic flush, which would split concurrent writes into two commits. */
  void noteFlush(long startNs) {
    lastFlushNs = startNs;
  }

  private boolean write() throws AshlarException {
    if (world.nanoTime() - lastFlushNs >= INTERVAL_NS) {
      log.checkLease();
      volume.flush();
      lastFlushNs = world.nanoTime();
    }
    return volume.writeBehind();
  }

  private boolean clean() throws AshlarException {
    refreshIfDue();
    long now = world.nanoTime();
    if (scan()) {
      if (isQuiet()) {
        pass.noteCleaned(now);
      }
      return true;
    }
    if (mayDefragment()) {
      boolean starts = pass.startIfDue(log.size(), volume.size());
      if (starts) {
        new SharedLog(catalog, log.inode()).findClones(status(), log.size());
      }
      if (starts || (isResting() && pass.isRunning() && catalog.defragmentation.isAvailable())) {
        refreshAll(false);
      }
      if (!degraded && pass.search(volume, bounds.sharedBytes())) {
        pass.work(volume, this::mayGoOn);
        lastWorkNs = world.nanoTime();
      }
    }
    return false;
  }

  /** Does a step of cleaning, unless the last scan found none and nothing has changed since. */
  private boolean scan() throws AshlarException {
    Conditions now = new Conditions(bounds, freeBytes, degraded);
    if (isResting() && now.equals(scanned)) {
      return false;
    }
    scanned = null; // a step that fails is repeated
    boolean worked = volume.clean(hasNoWrites());
    if (worked) {
      lastWorkNs = world.nanoTime();
    } else {
      scanned = now;
    }
    return worked;
  }

  /** Keeps up with resizes, snapshots and clients during the seconds that a rewrite takes. */
  private boolean mayGoOn() throws AshlarException {
    lastWorkNs = world.nanoTime();
    refreshIfDue();
    return !cleaner.isStopped() && mayDefragment();
  }

  private boolean mayDefragment() {
    return pass.mayWork(isQuiet()) && !degraded && !volume.layering().base().hasStore();
  }

  private boolean hasNoWrites() {
    return world.nanoTime() - lastWriteNs >= INTERVAL_NS;
  }

  private boolean isQuiet() {
    return world.nanoTime() - lastBusyNs >= DefragmentationPass.QUIET_NS;
  }

  private void refreshIfDue() throws AshlarException {
    boolean resting = isResting();
    if (world.nanoTime() - lastRefreshNs >= INTERVAL_NS || (wasResting && !resting)) {
      wasResting = resting;
      lastBusyNs = requests.sumThenReset() >= BUSY_REQUESTS ? world.nanoTime() : lastBusyNs;
      if (resting) {
        refreshIfChanged();
      } else {
        refreshAll(refreshes++ % REFRESHES_PER_CONFIRMATION == 0);
      }
      if (hasNoWrites()) {
        volume.releaseMemory();
      }
    }
  }

  private void refreshIfChanged() throws AshlarException {
    FreeSpace space = catalog.gauge.measure(policy, RESTING_GAUGE_NS);
    boolean changed = differs(space) || catalog.redundancy.isDegraded(RESTING_GAUGE_NS) != degraded;
    if (!changes.takeChange() && !changed) {
      volume.setFreeSpace(space); // the estimate counts time in measurements
      lastRefreshNs = world.nanoTime();
      return;
    }
    try {

      refreshAll(true);
    } catch (AshlarException | RuntimeException e) {
      changes.markChanged();
      throw e;
    }
  }

  /** Ignores the small changes that the other clients cause all the time. */
  private boolean differs(FreeSpace space) {
    return Math.abs(space.freeBytes() - freeBytes) > freeBytes / 8 + space.capacityBytes() / 1000;
  }

  private void refreshAll(boolean confirmClones) throws AshlarException {
    refresh(confirmClones);
    degraded = catalog.redundancy.isDegraded();
    volume.setDegraded(degraded);
  }

  /** Paces the writes, and takes the base that the store's job has announced. */
  private void followStore(LogStatus status, FreeSpace space) throws AshlarException {
    Layering layering = volume.layering();
    VolumeUse.Pressure pressure = status.pressure();
    if (pressure == VolumeUse.Pressure.NONE) {
      storeProgress.renew();
    } else if (!storeProgress.renewIfAdvanced(Long.toString(status.storeVersion()))
        && storeProgress.expired()) {
      pressure = VolumeUse.Pressure.NONE; // the job has stopped, and cannot take it back
    }
    throttle.update(space, pressure == VolumeUse.Pressure.OVERLOADED);

    if (pressure != VolumeUse.Pressure.NONE) {
      layering.expectSpace();
    }
    layering.image().maintain();

    BaseNotice notice = status.notice().orElse(null);
    if (notice != null && notice.appliesTo(layering.base(), log.size())) {
      lastWorkNs = world.nanoTime();
      // A recovery of the masters may lack the new base, and still apply a journal that is older.
      log.endChunk();
      layering.rebase(notice.base());
      log.endChunk();
    }
  }

  /** Fails if another process has taken the lease. */
  private LogStatus status() throws AshlarException {
    LogStatus status =
        Calls.orNull(() -> LogStatus.read(catalog, name, log.inode()), ErrorCode.NOT_FOUND);
    log.confirmLease(status == null ? 0 : status.leaseEpoch());
    if (status == null) {
      throw Catalog.replaced(name);
    }
    return status;
  }

  /** Delays a write while garbage is not removed fast enough. */
  void throttle(long offset, int bytes) throws AshlarException {
    // A failure is left to the write, which waits it out.
    throttle.admit(
        bytes,
        () ->
            Calls.orElse(
                () ->
                    !volume
                        .allocation(offset, bytes)
                        .equals(new BlockDevice.Allocation(bytes, false)),
                true,
                ErrorCode.values()));
  }

  /** Picks up the free space, and the snapshots and resize requests that other processes made. */
  private void refresh(boolean confirmClones) throws AshlarException {
    LogStatus status = status();
    SharedLog.Bounds shared = new SharedLog(catalog, log.inode()).bounds(status, confirmClones);
    shared.applyTo(volume);
    bounds = shared;

    policy = Policy.parse(status.policy());
    FreeSpace space = catalog.gauge.measure(policy);
    volume.setFreeSpace(space);
    freeBytes = differs(space) ? space.freeBytes() : freeBytes;
    followStore(status, space);
    long requested = status.requestedBytes();
    if (requested > volume.size()) {
      volume.resize(requested);
      LOG.info("Volume {} grew to {} bytes", name, requested);
    }
    lastRefreshNs = world.nanoTime();
  }

  /**
   * Runs a step, which returns whether there may be more to do at once, until the end. Not even a
   * bug ends the thread.
   *
   * @param outcomes gets the failure of each step, or null for a success
   */
  private void repeat(
      String activity,
      Calls.Call<Boolean, AshlarException> step,
      WorkerThread worker,
      long pollNs,
      Consumer<@Nullable Throwable> outcomes)
      throws InterruptedException {
    Throwable failure = null;
    while (!worker.isStopped() && !log.isFenced()) {
      boolean more = false;
      try {
        more = step.run();
        failure = null;
      } catch (AshlarException e) {
        if (failure == null && !worker.isStopped() && !log.wasPreempted()) {
          LOG.warn("{} volume {} failed: {}", activity, name, e.getMessage());
        }
        failure = e;
      } catch (RuntimeException | VirtualMachineError | LinkageError e) {
        if (failure == null || failure.getClass() != e.getClass()) {
          LOG.error("{} volume {} failed, will retry", activity, name, e);
        }
        failure = e;
      }
      outcomes.accept(failure);
      if (!more) {
        var _ = worker.pause(failure == null && !isResting() ? pollNs : INTERVAL_NS);
      }
    }
  }

  /** Stops the threads. One that is stuck in I/O ends when the log is closed. */
  void stop() {
    cleaner.stop();
    changes.close();
    var _ = writer.stop().join(STOP_TIMEOUT);
    var _ = cleaner.join(STOP_TIMEOUT);
  }
}
