package dev.ashlar.chunkserver.disks;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.environment.OpeningListener;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.EnvironmentException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.message.BlankDisk;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings one directory into service on a thread of its own. An attempt opens the disk for writing,
 * or else for reading. The disk is away during the first attempt. If that fails, it counts as
 * failed, and further attempts follow with growing pauses. Thread-safe.
 *
 * <p>A disk that leaves service gets a {@link #successor}:
 *
 * <ul>
 *   <li>After its first failure in an hour, an attempt starts at once.
 *   <li>After another one, the disk is opened for reading only, so that it does not flap.
 *   <li>A read-only disk is tested after each pause. Once it can be written, an attempt starts.
 *   <li>A read-only disk that fails counts as failed, and waits for a pause.
 * </ul>
 */
final class DiskOpening implements OpeningListener {
  private static final Logger LOG = LoggerFactory.getLogger(DiskOpening.class);

  private static final long FIRST_PAUSE_NS = Duration.ofSeconds(5).toNanos();
  private static final long MAX_PAUSE_NS = Duration.ofMinutes(5).toNanos();

  /** A disk that was writable for this long starts with the first pause again. */
  private static final long STABLE_NS = Duration.ofHours(1).toNanos();

  /** What all openings of a server share. */
  record Context(
      String server, FormatGate.Inspector inspector, DiskSet.Opener opener, World world) {}

  final DiskDir dir;
  final FormatGate gate;
  final WorkerThread worker;

  /** Completes when the disk is open; never exceptionally. */
  final CompletableFuture<BlockStore> store = new CompletableFuture<>();

  /** Completes when startup no longer has to wait: the disk is open, failed or blank. */
  final CompletableFuture<Boolean> started = new CompletableFuture<>();

  /** Completes when the disk is in service or an attempt has failed. */
  final CompletableFuture<Boolean> finished = new CompletableFuture<>();

  private final Context context;
  private final ProgressMeter progress;

  /** The disk as it was last served from this path, if it was. */
  private final @Nullable ServedDisk previous;

  private volatile long disk;
  private volatile @Nullable Throwable failure;
  private volatile long pauseNs = FIRST_PAUSE_NS;
  private volatile long openedNs;
  private volatile boolean readOnly;
  private volatile boolean writableAgain;

  /** Whether the disk has failed in service since it was last stable. */
  private volatile boolean unstable;

  DiskOpening(Context context, DiskDir dir, @Nullable ServedDisk previous) {
    this.context = context;
    this.dir = dir;
    this.previous = previous;
    progress = new ProgressMeter(dir.path().toString(), context.world::nanoTime);
    disk = previous == null ? 0 : previous.id();
    gate = new FormatGate(dir, context.inspector, context.world);
    worker = new WorkerThread(context.world, context.server + "-open-" + dir.path().getFileName());
  }

  /** Whether the disk that this has opened needs a successor. Never blocks. */
  boolean isOver(ServedDisk served) {
    return writableAgain || served.store().isFailed();
  }

  DiskOpening successor(ServedDisk served) {
    stop();
    DiskOpening next = new DiskOpening(context, dir, served);
    boolean stable = !readOnly && context.world.nanoTime() - openedNs >= STABLE_NS;
    DiskReport last = served.store().report();
    boolean failed = last.state() == DiskState.FAILED; // not if only its index needs a rebuild
    next.pauseNs = stable ? FIRST_PAUSE_NS : pauseNs;
    next.unstable = served.store().isFailed() || (unstable && !stable);
    if (readOnly && served.store().isFailed()) {
      next.failure = new IOException(last.error());
    } else {
      next.readOnly = failed && unstable && !stable;
    }
    return next;
  }

  /**
   * @param first runs before the first attempt; may block
   */
  void start(Runnable first) {
    worker.start(() -> {
      first.run();
      if (!awaitRelease()) {
        return;
      }
      BlockStore opened = null;
      for (boolean due = failure == null; opened == null && (due || pause()); due = false) {
        opened = attempt();
      }
      while (opened != null && readOnly && !writableAgain && pause()) {
        writableAgain = opened.canWrite();
      }
    });
  }

  /** A disk that hung while it was closed is still locked. Returns false if this was stopped. */
  private boolean awaitRelease() {
    while (previous != null && !previous.store().awaitRelease(Duration.ofNanos(FIRST_PAUSE_NS))) {
      if (worker.isStopped()) {
        return false;
      }
    }
    return true;
  }

  private boolean pause() throws InterruptedException {
    long ns = pauseNs;
    pauseNs = Math.min(MAX_PAUSE_NS, 2 * ns);
    return worker.pause(ns);
  }

  /** Returns null if it fails, or if the opening was stopped. */
  private @Nullable BlockStore attempt() throws InterruptedException {
    try {
      if (disk != 0 && context.inspector.inspect(dir) != null) {
        throw new IOException("The directory " + dir.path() + " is gone or empty");
      }
      if (disk == 0 && !gate.awaitConsent(this::foundBlank)) {
        return null;
      }
      BlockStore opened = open();
      if (unstable) {
        opened.journals().noteFailure();
      }
      openedNs = context.world.nanoTime();
      store.complete(opened);
      return opened;
    } catch (IOException | RuntimeException | VirtualMachineError | LinkageError e) {
      Throwable known = failure;
      if (known == null || !known.toString().equals(e.toString())) {
        LOG.atError()
            .setCause(e instanceof IOException ? null : e)
            .log(
                "{}: the disk in {} is not served, will retry: {}",
                context.server,
                dir.path(),
                e.getMessage());
      }
      failure = e;
      readOnly = false;
      finished.complete(true);
      return null;
    } finally {
      started.complete(true);
    }
  }

  private void foundBlank() {
    failure = null;
    started.complete(true);
  }

  private BlockStore open() throws IOException {
    if (readOnly) {
      LOG.warn("The disk in {} has failed again, so it serves only reads for a while", dir.path());
      return context.opener.openReadOnly(dir, this);
    }
    try {
      return context.opener.open(dir, this);
    } catch (IOException | Invariant.Violation e) { // a read-only recovery frees nothing
      if (isEnvironmental(e) || worker.isStopped()) {
        throw e;
      }
      try {
        BlockStore opened = context.opener.openReadOnly(dir, this);
        LOG.warn(
            "The disk in {} serves only reads until it can be written: {}",
            dir.path(),
            e.getMessage());
        readOnly = true;
        return opened;
      } catch (IOException other) {
        LOG.debug("The disk in {} cannot be opened for reading either", dir.path(), other);
        if (isEnvironmental(other)) {
          throw other;
        }
        throw e;
      }
    }
  }

  /** Whether the disk is intact and will return once the machine is fixed: away, not lost. */
  private static boolean isEnvironmental(@Nullable Throwable failure) {
    return failure instanceof EnvironmentException
        || (failure instanceof AshlarException e && e.code() == ErrorCode.RETRY);
  }

  /** Ends the attempts. One that is running may still complete {@link #store}. */
  void stop() {
    worker.stop();
    gate.close();
  }

  /** Gives the disk up although it has opened. */
  void refuse(String reason) {
    failure = new IOException(reason);
    stop();
  }

  @Override
  public void identified(long id) {
    disk = id;
  }

  @Override
  public ProgressMeter progress() {
    return progress;
  }

  /** 0 while unknown. */
  long disk() {
    return disk;
  }

  /** Why the last attempt failed; null before that. */
  @Nullable Throwable failure() {
    return failure;
  }

  boolean isAway() {
    Throwable known = failure;
    return known == null || isEnvironmental(known);
  }

  boolean wasServed() {
    return previous != null;
  }

  @Nullable BlankDisk blank() {
    return disk == 0 && failure == null ? gate.report() : null;
  }

  private String opening() {
    String cause = previous == null ? "" : previous.store().report().error();
    String work = progress.describe();
    return (cause.isEmpty() ? "is being opened" : cause + "; it is being opened again")
        + (work.isEmpty() ? "" : " (" + work + ")");
  }

  DiskReport report() {
    Throwable known = failure;
    DiskState state = isAway() ? DiskState.OPENING : DiskState.FAILED;
    String description =
        known != null
            ? String.valueOf(known.getMessage())
            : blank() == null
                ? opening()
                : "is blank and waits for the leader's consent to be formatted";
    return previous != null && previous.id() == disk
        ? previous.report(state, description)
        : new DiskReport(disk, dir.path().toString(), state, 0, 0, 0, 0, description);
  }
}
