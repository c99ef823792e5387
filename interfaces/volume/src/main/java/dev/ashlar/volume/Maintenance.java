package dev.ashlar.volume;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.internal.WorkerThread;
import dev.ashlar.volume.engine.Volume;
import java.time.Duration;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The two background threads of a writable volume: one writes the log, the other cleans and
 * defragments it.
 */
final class Maintenance {
  private static final Logger LOG = LoggerFactory.getLogger(Maintenance.class);

  /**
   * The interval of automatic flushes and of catalog checks, and the time until a volume is idle.
   */
  private static final long INTERVAL_NS = 1_000_000_000;

  private static final int REFRESHES_PER_CONFIRMATION = 10;
  private static final long CLEANER_POLL_NS = 100_000_000;

  /** With fewer requests in a second, or as many times 256 KiB, a volume counts as idle. */
  private static final int BUSY_REQUESTS = 50;

  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

  private final Catalog catalog;
  private final World world;
  private final VolumeName name;
  private final Policy policy;
  private final LeasedLog log;
  private final Volume volume;
  private final DefragmentationPass pass;
  private final CleanerReport report;
  private final LongAdder requests = new LongAdder();
  private final WorkerThread writer;
  private final WorkerThread cleaner;
  private volatile long lastWriteNs;
  private volatile long lastFlushNs;
  private long lastRefreshNs;
  private long refreshes;
  private long lastBusyNs;
  private long sharedLogBytes;
  private boolean degraded;

  Maintenance(
      Catalog catalog,
      VolumeName name,
      Policy policy,
      LeasedLog log,
      Volume volume,
      World.Signal batchFull,
      CleanerReport report) {
    this.report = report;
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
  }

  void start() throws AshlarException {
    refresh(false);
    writer.start(() -> repeat("Writing", this::write, writer, INTERVAL_NS, _ -> {}));
    cleaner.start(() -> {
      repeat("Cleaning", this::clean, cleaner, CLEANER_POLL_NS, report::record);
      report.record(null);
    });
  }

  void noteRequest(int bytes) {
    requests.add(1 + (bytes >> 18));
  }

  void noteWrite() {
    lastWriteNs = world.nanoTime();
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
    if (volume.clean(hasNoWrites())) {
      if (isQuiet()) {
        pass.noteCleaned(now);
      }
      return true;
    }
    if (mayDefragment()) {
      if (pass.startIfDue(log.size(), volume.size())) {
        new SharedLog(catalog, log.inode()).findClones(name, log.size());
        refresh(false);
      }
      if (pass.search(volume, sharedLogBytes)) {
        pass.work(volume, this::mayGoOn);
      }
    }
    return false;
  }

  /** Keeps up with resizes, snapshots and clients during the seconds that a rewrite takes. */
  private boolean mayGoOn() throws AshlarException {
    refreshIfDue();
    return !cleaner.isStopped() && mayDefragment();
  }

  private boolean mayDefragment() {
    return pass.mayWork(isQuiet()) && !degraded;
  }

  private boolean hasNoWrites() {
    return world.nanoTime() - lastWriteNs >= INTERVAL_NS;
  }

  private boolean isQuiet() {
    return world.nanoTime() - lastBusyNs >= DefragmentationPass.QUIET_NS;
  }

  private void refreshIfDue() throws AshlarException {
    if (world.nanoTime() - lastRefreshNs >= INTERVAL_NS) {
      lastBusyNs = requests.sumThenReset() >= BUSY_REQUESTS ? world.nanoTime() : lastBusyNs;
      refresh(refreshes++ % REFRESHES_PER_CONFIRMATION == 0);
      degraded = catalog.redundancy.isDegraded();
      volume.setDegraded(degraded);
      if (hasNoWrites()) {
        volume.releaseMemory();
      }
    }
  }

  /** Picks up the free space, and the snapshots and resize requests that other processes made. */
  private void refresh(boolean confirmClones) throws AshlarException {
    SharedLog.Bounds shared = new SharedLog(catalog, log.inode()).bounds(name, confirmClones);
    shared.applyTo(volume);
    sharedLogBytes = shared.sharedBytes();
    // The policy may change while the volume is attached. Unlike a stat, this folds no journal.
    Policy current =
        catalog.attribute(log.inode(), "ashlar.policy").map(Policy::parse).orElse(policy);
    volume.setFreeSpace(catalog.gauge.measure(current));
    long requested = catalog.requestedSize(log.inode());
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
        var _ = worker.pause(failure == null ? pollNs : INTERVAL_NS);
      }
    }
  }

  /** Stops the threads. One that is stuck in I/O ends when the log is closed. */
  void stop() {
    cleaner.stop();
    var _ = writer.stop().join(STOP_TIMEOUT);
    var _ = cleaner.join(STOP_TIMEOUT);
  }
}
