package dev.ashlar.chunkserver.disks;

import dev.ashlar.chunkserver.scrub.ParityRepair;
import dev.ashlar.chunkserver.scrub.ParityScrub;
import dev.ashlar.chunkserver.scrub.ScrubSettings;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The thread that runs one disk's {@link ParityScrub}. */
public final class ParityWorker {
  private static final Logger LOG = LoggerFactory.getLogger(ParityWorker.class);
  private static final long POLL_MS = 2_000;

  /** The retry delay after a bug, or if the leader's release is too old to locate chunks. */
  private static final long LONG_RETRY_MS = 60_000;

  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);

  private final ServedDisk disk;
  private final LongSupplier clockMs;
  private final WorkerThread worker;

  /** Starts the thread. */
  public ParityWorker(
      String server, ServedDisk disk, ScrubSettings settings, ParityRepair repair, World world) {
    this.disk = disk;
    clockMs = settings.clockMs();
    worker = new WorkerThread(world, server + "-parity-" + DiskName.id(disk.id()));
    worker.start(() -> run(new ParityScrub(disk.path(), disk.store(), settings, repair)));
  }

  private void run(ParityScrub scrub) throws InterruptedException {
    long waitMs = 0;
    while (worker.pause(TimeUnit.MILLISECONDS.toNanos(waitMs))) {
      // A foreign disk belongs to another cluster, so it is neither scrubbed nor written to.
      waitMs = disk.isForeign() ? POLL_MS : runOnce(scrub);
      disk.scrub().recordParityProgress(scrub.report());
    }
    if (!disk.isForeign()) {
      scrub.save();
    }
  }

  /** Returns how long to wait before the next turn, in ms. */
  private long runOnce(ParityScrub scrub) {
    try {
      scrub.request(disk.scrub().latestRequest());
      scrub.forgetDeleted();
      if (scrub.nextMs() <= clockMs.getAsLong()) {
        scrub.step();
      }
      return Math.clamp(scrub.nextMs() - clockMs.getAsLong(), 0, POLL_MS);
    } catch (AshlarException e) {
      LOG.debug("The parity scrub of {} is paused: {}", disk.path(), e.getMessage());
      return POLL_MS;
    } catch (RuntimeException | VirtualMachineError | LinkageError e) {
      LOG.error("The parity scrub of {} failed, will retry", disk.path(), e);
      return LONG_RETRY_MS;
    }
  }

  /** Returns whether the thread ended in time. */
  public boolean stop() {
    return worker.stop().join(STOP_TIMEOUT);
  }
}
