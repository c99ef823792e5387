package dev.ashlar.chunkserver.disks;

import dev.ashlar.chunkserver.config.ChunkServerConfig.Timing;
import dev.ashlar.chunkserver.heartbeat.HeartbeatOutbox;
import dev.ashlar.chunkserver.scrub.DiskScrub;
import dev.ashlar.chunkserver.scrub.ScrubSettings;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks the health of one disk and runs its checksum scrub. Each disk has its own thread, so that
 * a hung disk blocks nothing else.
 */
public final class DiskMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(DiskMonitor.class);

  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

  /** A heartbeat that is this late means that the whole process was paused. */
  private static final Duration PAUSE = Duration.ofSeconds(4);

  private final ServedDisk disk;
  private final Timing timing;
  private final DiskScrub scrub;
  private final StampWriter stamps;
  private final HeartbeatOutbox outbox;
  private final Runnable onStateChange;

  private final World world;
  private final WorkerThread worker;
  private final LongSupplier clockMs;

  /** When {@link #detectHang} last ran. */
  private long watchedNs;

  /** The end of the last pause of the process. */
  private long resumedNs;

  private DiskState reportedState = DiskState.UP;
  private boolean scrubbing = true;

  /**
   * @param onStateChange called when the disk's state changes
   */
  public DiskMonitor(
      String server,
      ServedDisk disk,
      Timing timing,
      ScrubSettings settings,
      HeartbeatOutbox outbox,
      Runnable onStateChange,
      World world) {
    this.world = world;
    worker = new WorkerThread(world, server + "-disk-" + DiskName.id(disk.id()));
    watchedNs = world.nanoTime();
    resumedNs = watchedNs - Long.MAX_VALUE / 2;
    this.disk = disk;
    this.timing = timing;
    this.outbox = outbox;
    this.onStateChange = onStateChange;
    stamps = new StampWriter(disk, world);
    if (!disk.isSsd()) {
      disk.store().meter().allowRest(disk.store().report().measured().medium());
    }
    clockMs = settings.clockMs();
    scrub = new DiskScrub(disk.path(), disk.store(), settings, outbox::bad);
  }

  public void start() {
    worker.start(this::run);
  }

  /** Notes for how long the disk has not answered. Call from another thread at every heartbeat. */
  public void detectHang() {
    disk.hang().resting(disk.store().meter().isResting()); // first, so that it outlasts the stall
    long stalledNs = disk.store().meter().stalledNs();
    long now = world.nanoTime(); // read last, so that a pause between the reads is detected
    if (now - watchedNs > timing.heartbeat().plus(PAUSE).toNanos() && !disk.hang().isHung()) {
      resumedNs = now; // the silence until now says nothing about the disk
    }
    watchedNs = now;
    stalledNs = Math.min(stalledNs, now - resumedNs);
    disk.hang().stalled(stalledNs, stalledNs > timing.diskHang().toNanos());
  }

  private void run() throws InterruptedException {
    try {
      scrub.resume();
      while (!worker.isStopped()) {
        checkAndScrub();
      }
    } finally {
      if (reportedState != DiskState.FAILED && !disk.isForeign()) {
        stamps.flush();
        scrub.save();
      }
    }
  }

  /** Runs one health check and scrubs until the next is due. */
  private void checkAndScrub() throws InterruptedException {
    try {
      checkHealth();
      scrubUntil(world.nanoTime() + timing.diskCheck().toNanos());
    } catch (RuntimeException | VirtualMachineError | LinkageError e) {
      // A bug or lack of memory is not a disk fault, and the disk must stay monitored.
      LOG.error("Monitoring of the disk in {} continues after an error", disk.path(), e);
      var _ = worker.pause(timing.diskCheck().toNanos());
    }
  }

  private void scrubUntil(long untilNs) throws InterruptedException {
    while (scrubbing
        && reportedState != DiskState.FAILED
        && !disk.isForeign()
        && world.nanoTime() - untilNs < 0) {
      long waitNs =
          Math.max(
              0,
              Math.min(
                  untilNs - world.nanoTime(),
                  TimeUnit.MILLISECONDS.toNanos(scrub.nextMs() - clockMs.getAsLong())));
      if (!worker.pause(waitNs)) {
        return;
      }
      if (scrub.nextMs() <= clockMs.getAsLong()) {
        scrubbing = scrub();
      }
    }
    var _ = worker.pause(Math.max(0, untilNs - world.nanoTime()));
  }

  private void checkHealth() {
    try (var _ = disk.store().meter().begin()) {
      disk.store().check();
      stamps.flushIfDue();
    }
    if (!disk.isForeign()) {
      disk.store().probe();
    }
    for (BadBlock b : disk.store().takeBad()) {
      outbox.bad(b);
      scrub.damaged(b.block());
    }
    disk.takeDamage().forEach(scrub::damaged);
    DiskState state = disk.store().report().state();
    if (state != DiskState.FAILED && !disk.isForeign()) {
      scrub.request(disk.scrub().latestRequest());
    }
    disk.scrub().recordChecksumProgress(scrub.progress(), scrub.damagedBlocks());
    if (state != reportedState) {
      if (state == DiskState.FAILED) {
        LOG.error(
            "The disk in {} has failed and is out of service: {}",
            disk.path(),
            disk.store().report().error());
      } else {
        LOG.info("The disk in {} is now {}", disk.path(), state);
      }
      reportedState = state;
      onStateChange.run();
    }
  }

  /** Runs one scrub step. Returns false if scrubbing must stop until the next restart. */
  private boolean scrub() {
    try {
      scrub.step();
      disk.notice(scrub.notice());
      return true;
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.DISK_FAILED) {
        return true; // the next health check reports it
      }
      LOG.warn(
          "The scrub of the disk in {} stops until the next start: {}",
          disk.path(),
          e.getMessage());
      disk.notice("the scrub has stopped: " + e.getMessage());
      return false;
    }
  }

  /** Stops the thread and waits a limited time. Returns whether it has ended. */
  public boolean stop() {
    return worker.stop().join(STOP_TIMEOUT);
  }
}
