package dev.ashlar.volume;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.Deadline;
import dev.ashlar.protocol.internal.WorkerThread;
import dev.ashlar.volume.engine.FragmentedRanges;
import dev.ashlar.volume.log.Footer;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Defragments the volumes that a gateway's clients have read without writing, one at a time, while
 * nobody uses them. It attaches as the background cleaner, whose lease a writer breaks.
 * Thread-safe.
 */
final class IdleDefragmenter {
  private static final Logger LOG = LoggerFactory.getLogger(IdleDefragmenter.class);
  private static final int MAX_JOBS = 64;
  private static final long MAX_MEMORY_BYTES = 96 << 20;

  /**
   * Each commit makes a reader without the lease catch up, so the work waits for this much quiet.
   */
  private static final long QUIET_NS = 1_000_000_000;

  /**
   * A program that cannot break leases waits {@link Attacher#DETACH_WAIT} for the end of a slice.
   */
  private static final Duration SLICE = Duration.ofSeconds(2);

  /** Bounds a job. Cleaning precedes defragmenting, and never ends if segments are unreadable. */
  private static final int MAX_SLICES_WITHOUT_PROGRESS = 10;

  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

  /** Longer than the interval at which a waiting writer asks for the lease. */
  private static final long PAUSE_NS = 300_000_000;

  private record Job(
      VolumeName name, long inode, FragmentedRanges ranges, AtomicInteger slicesWithoutProgress) {}

  private final Catalog catalog;
  private final World world;
  private final Attacher attacher;
  private final LongSupplier memoryBytes;

  /** By inode, in the order of their turns. A thread runs while this is not empty. */
  private final SequencedMap<Long, Job> jobs = new LinkedHashMap<>();

  private final WorkerThread worker;

  IdleDefragmenter(Catalog catalog, LongSupplier memoryBytes) {
    this.catalog = catalog;
    this.memoryBytes = () -> Math.min(MAX_MEMORY_BYTES, memoryBytes.getAsLong() / 2);
    world = catalog.world;
    worker = new WorkerThread(world, "volume-defragmenter");
    attacher = new Attacher(catalog, WriterToken.CLEANER, Duration.ZERO);
  }

  /** The ranges in which the next clients of a volume must record their reads. */
  synchronized FragmentedRanges rangesOf(long inode) {
    Job job = jobs.get(inode);
    return job == null ? new FragmentedRanges() : job.ranges;
  }

  synchronized void request(VolumeName name, long inode, FragmentedRanges ranges) {
    if (worker.isStopped()) {
      return;
    }
    if (jobs.isEmpty()) {
      worker.start(this::run);
    }
    if (jobs.size() < MAX_JOBS) {
      jobs.putIfAbsent(inode, new Job(name, inode, ranges, new AtomicInteger()));
    }
  }

  /** Waits for the current slice to detach, which leaves the volume to the masters' cleaner. */
  void stop() {
    synchronized (this) {
      worker.stop();
    }
    var _ = worker.join(STOP_TIMEOUT);
  }

  private void run() {
    for (Job job = first(); job != null && !worker.isStopped(); ) {
      boolean more = false;
      try {
        more = isInUse(job) || slice(job);
        world.sleep(PAUSE_NS);
      } catch (AshlarException e) {
        LOG.debug("Defragmenting volume {} stopped: {}", job.name, e.getMessage());
        job.ranges.clear(); // the next sequential read finds them again
      } catch (RuntimeException e) { // the thread must go on, or no later job would run
        LOG.error("Internal error while defragmenting volume {}", job.name, e);
        job.ranges.clear();
      } catch (InterruptedException e) {
        more = false; // gives up this job only, for the same reason
      }
      job = next(job, more && !job.ranges.isEmpty());
    }
  }

  private synchronized @Nullable Job first() {
    return jobs.isEmpty() ? null : jobs.firstEntry().getValue();
  }

  private synchronized @Nullable Job next(Job done, boolean again) {
    jobs.remove(done.inode);
    if (again) {
      jobs.put(done.inode, done);
    }
    return first();
  }

  private boolean isInUse(Job job) {
    return job.ranges.wasReadSince(world.nanoTime() - QUIET_NS);
  }

  /** Returns false if the volume has a writer. */
  private boolean slice(Job job) throws AshlarException {
    if (catalog.get(job.name).inode() != job.inode) { // its snapshots are found by its name
      throw new AshlarException(ErrorCode.NOT_FOUND, "It was renamed or replaced");
    }
    if (catalog.fs.leaseHolder(job.inode).isPresent()) {
      return LeasedLog.storedToken(catalog, job.inode).isCleaner();
    }
    long logBytes;
    try (PinnedLog log = new PinnedLog(catalog, job.inode)) {
      logBytes = log.size();
      if (!Footer.readLast(log).endsCheckpoint()) {
        throw new AshlarException(
            ErrorCode.LEASE_LOST, "Its last writer has not detached, and may only be paused");
      }
    }
    Deadline deadline = new Deadline(world, SLICE);
    long progress = job.ranges.progress();
    LeasedLog log = attacher.tryLease(job.name, job.inode).orElse(null);
    if (log == null) {
      return true;
    }
    if (log.size() != logBytes) {
      log.close();
      return true;
    }
    AttachedVolume volume = attacher.serve(job.name, log, memoryBytes, false, job.ranges);
    try (volume) { // its maintenance threads do the work

      boolean working = true;
      while (working) {
        working =
            !worker.isStopped()
                && deadline.pause()
                && !job.ranges.isEmpty()
                && !isInUse(job)
                && !volume.isFenced();
      }
    } catch (AshlarException e) {
      if (!volume.isFenced()) { // otherwise a writer has taken over, as it may
        throw e;
      }
    }
    if (job.ranges.progress() > progress) {
      job.slicesWithoutProgress.set(0);
    } else if (job.slicesWithoutProgress.incrementAndGet() == MAX_SLICES_WITHOUT_PROGRESS) {
      throw new AshlarException(ErrorCode.TIMEOUT, "It makes no progress");
    }
    return true;
  }
}
