package dev.ashlar.chunkserver.server;

import dev.ashlar.chunkserver.server.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.io.DiskMeter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.EnvironmentException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.WorkerThread;
import dev.ashlar.protocol.message.BlankDisk;
import dev.ashlar.protocol.message.DiskHold;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The disks of a server. A configured directory that is missing or empty when the server starts
 * becomes a new disk once the leader agrees ({@link FormatGate}). A disk that vanishes later is
 * reported as failed until the next start, and its path is never formatted. Thread-safe.
 */
final class DiskSet implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(DiskSet.class);

  /** The bounds of the capacity of each disk's {@link WriteAdmissionQueue}. */
  private static final long MIN_QUEUED_BYTES = 16L << 20;

  private static final long MAX_QUEUED_BYTES = 256L << 20;

  /**
   * How long startup waits for a disk. A disk that hangs, or whose log takes hours to replay, must
   * not keep the others out of service. This is below the 10 min after which the masters by default
   * give up on the whole server.
   */
  private static final Duration OPEN_TIMEOUT = Duration.ofMinutes(8);

  /** The shorter wait for a disk whose id is known, which heartbeats can report as opening. */
  private static final Duration IDENTIFIED_OPEN_TIMEOUT = Duration.ofSeconds(15);

  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

  /** Longest delay of a heartbeat for disks that are being formatted. */
  private static final Duration FORMAT_TIMEOUT = Duration.ofSeconds(4);

  private final String server;
  private final FormatGate.Inspector inspector;
  private final Opener opener;
  private final World world;
  private final long waiting;

  /** The disks in service. */
  private final List<ServedDisk> disks = new CopyOnWriteArrayList<>();

  /** The disks that are not in service, because they failed to open or are still opening. */
  private final List<Opening> openings = new CopyOnWriteArrayList<>();

  /** The last meter of each disk, whose counts outlast a reopening. Guarded by this. */
  private final Map<Long, DiskMeter> meters = new HashMap<>();

  private volatile long cluster;

  /** The feature level of the cluster; 0 until a leader has answered. */
  private volatile int level;

  private boolean warned; // heartbeat thread only
  private boolean closed; // guarded by this

  /** Opens one directory, formatting or recovering it as needed. */
  interface Opener {
    /**
     * @param known receives the disk's id as soon as it is read, before the slow recovery
     */
    BlockStore open(DiskDir dir, LongConsumer known) throws IOException;
  }

  /** A directory that is being opened, or failed to open. */
  private static final class Opening {
    private final DiskDir dir;
    private final CompletableFuture<BlockStore> store = new CompletableFuture<>();
    private volatile long disk;
    private final FormatGate gate;

    /** Completes when startup no longer has to wait: the disk is open, failed or blank. */
    private final CompletableFuture<Boolean> started = new CompletableFuture<>();

    /** Completes when the disk is in service or has failed. */
    private final CompletableFuture<Boolean> finished = new CompletableFuture<>();

    /** Why the disk is not served although it opened; empty otherwise. */
    private volatile String refused = "";

    Opening(DiskDir dir, FormatGate gate) {
      this.gate = gate;
      this.dir = dir;
    }

    void run(Runnable first, Opener opener) {
      try {
        first.run();
        if (gate.awaitConsent(() -> started.complete(true))) {
          store.complete(opener.open(dir, id -> disk = id));
        }
      } catch (Throwable e) {
        store.completeExceptionally(e); // logged by the callback of this future
      }
      started.complete(true);
    }

    boolean failed() {
      return store.isCompletedExceptionally() || !refused.isEmpty();
    }

    /**
     * Whether the disk is intact and will return once the machine is fixed: unavailable, not lost.
     */
    boolean blockedByEnvironment() {
      return store.isCompletedExceptionally()
          && (store.exceptionNow() instanceof EnvironmentException
              || store.exceptionNow() instanceof AshlarException e && e.code() == ErrorCode.RETRY);
    }

    @Nullable BlankDisk blank() {
      return disk == 0 && !failed() ? gate.report() : null;
    }

    DiskReport report() {
      DiskState state = failed() && !blockedByEnvironment() ? DiskState.FAILED : DiskState.OPENING;
      return new DiskReport(disk, dir.path().toString(), state, 0, 0, 0, 0, description());
    }

    private String description() {
      if (failed()) {
        return refused.isEmpty() ? String.valueOf(store.exceptionNow().getMessage()) : refused;
      }
      return blank() == null
          ? "is being opened"
          : "is blank and waits for the leader's consent to be formatted";
    }
  }

  private DiskSet(
      String server, FormatGate.Inspector inspector, Opener opener, World world, long waiting) {
    this.server = server;
    this.inspector = inspector;
    this.opener = opener;
    this.world = world;
    this.waiting = waiting;
  }

  /**
   * Opens all directories in parallel and waits a limited time. A slower disk enters service later,
   * when it is open.
   *
   * @throws IOException if none can be opened
   */
  static DiskSet open(
      String server, List<DiskDir> dirs, FormatGate.Inspector inspector, Opener opener, World world)
      throws IOException {
    return open(server, dirs, inspector, opener, OPEN_TIMEOUT, world);
  }

  static DiskSet open(
      String server,
      List<DiskDir> dirs,
      FormatGate.Inspector inspector,
      Opener opener,
      Duration limit,
      World world)
      throws IOException {
    long startNs = world.nanoTime();
    DiskSet disks =
        new DiskSet(
            server,
            inspector,
            opener,
            world,
            Math.clamp(
                Runtime.getRuntime().maxMemory() / 16 / dirs.size(),
                MIN_QUEUED_BYTES,
                MAX_QUEUED_BYTES));
    dirs.forEach(disks::beginOpening);
    for (Opening opening : disks.openings) {
      try {
        await(opening, startNs, limit, world);
      } catch (ExecutionException e) {
        // Logged by the callback below, like a later failure.
      } catch (TimeoutException e) {
        LOG.warn(
            "{}: the disk in {} is not open yet; it will be served when recovery finishes",
            server,
            opening.dir.path());
      } catch (InterruptedException e) {
        disks.close();
        Thread.currentThread().interrupt();
        throw new IOException(
            "Interrupted while the disks of chunk server " + server + " were opened", e);
      }
      disks.serveWhenOpen(opening);
    }
    // The order matters: a disk that opens concurrently joins the disks before it leaves the
    // openings.
    if (disks.openings.stream().allMatch(o -> o.failed() || o.gate.unwritable())
        && disks.disks.isEmpty()) {
      disks.close();
      Opening opening = disks.openings.getFirst();
      Throwable first =
          opening.failed()
              ? opening.store.exceptionNow()
              : new IOException("no permission to write to " + opening.dir.path());
      throw new IOException(
          "Chunk server " + server + " has no usable disk: " + first.getMessage(), first);
    }
    return disks;
  }

  /**
   * Opens the disks again whose index has to be rebuilt.
   *
   * @param release closes a disk; may block
   */
  void reopenDamaged(Consumer<ServedDisk> release) {
    for (ServedDisk d : disks) {
      if (d.store().report().state() == DiskState.OPENING) {
        reopen(d, release);
      }
    }
  }

  private synchronized void reopen(ServedDisk disk, Consumer<ServedDisk> release) {
    if (!closed) {
      Opening opening = beginOpening(disk.dir(), () -> release.accept(disk));
      opening.disk = disk.id();
      disks.remove(disk);
      serveWhenOpen(opening);
    }
  }

  private Opening beginOpening(DiskDir dir) {
    return beginOpening(dir, () -> {});
  }

  private Opening beginOpening(DiskDir dir, Runnable first) {
    Opening opening = new Opening(dir, new FormatGate(dir, inspector, world));
    openings.add(opening);
    new WorkerThread(world, server + "-open-" + dir.path().getFileName())
        .start(() -> opening.run(first, opener));
    return opening;
  }

  private void serveWhenOpen(Opening opening) {
    var _ =
        opening.store.whenComplete((store, cause) -> {
          if (cause == null) {
            serve(opening, store);
          } else if (cause instanceof EnvironmentException) {
            LOG.error(
                "{}: the disk in {} is not served: {}",
                server,
                opening.dir.path(),
                cause.getMessage());
          } else {
            LOG.error("{}: the disk in {} is not served", server, opening.dir.path(), cause);
          }
          opening.finished.complete(true);
        });
  }

  /**
   * Opens the directories that are new or have failed to open, and takes the disks of all others
   * than {@code dirs} out of service.
   *
   * @return those disks, which the caller must close
   */
  synchronized List<ServedDisk> reconfigure(List<DiskDir> dirs) {
    List<Path> wanted = dirs.stream().map(DiskDir::path).toList();
    for (Opening opening : List.copyOf(openings)) {
      if (opening.failed() || !wanted.contains(opening.dir.path())) {
        openings.remove(opening);
        opening.gate.close();
      }
    }
    List<ServedDisk> released = disks.stream().filter(d -> !wanted.contains(d.path())).toList();
    disks.removeAll(released);
    for (DiskDir dir : dirs) {
      if (!closed
          && disks.stream().noneMatch(d -> d.path().equals(dir.path()))
          && openings.stream().noneMatch(o -> o.dir.path().equals(dir.path()))) {
        serveWhenOpen(beginOpening(dir));
      }
    }
    return released;
  }

  private static void await(Opening opening, long startNs, Duration limit, World world)
      throws InterruptedException, ExecutionException, TimeoutException {
    while (true) {
      Duration timeout =
          opening.disk == 0 || limit.compareTo(IDENTIFIED_OPEN_TIMEOUT) < 0
              ? limit
              : IDENTIFIED_OPEN_TIMEOUT;
      long left = startNs + timeout.toNanos() - world.nanoTime();
      try {
        var _ =
            world.await(opening.started, Math.clamp(left, 0, IDENTIFIED_OPEN_TIMEOUT.toNanos()));
        return;
      } catch (TimeoutException e) {
        if (left <= IDENTIFIED_OPEN_TIMEOUT.toNanos()) {
          throw e;
        }
      }
    }
  }

  /** Puts a disk into service, or closes it if it is no longer wanted. */
  private synchronized void serve(Opening opening, BlockStore store) {
    if (closed) {
      store.close();
      return;
    }
    if (!openings.contains(opening)) {
      // Closing can be slow, and every heartbeat needs this lock.
      new WorkerThread(world, "close-" + opening.dir.path().getFileName()).start(store::close);
      return;
    }
    for (ServedDisk d : disks) {
      if (d.id() == store.diskId()) {
        opening.refused =
            "is a copy of the disk in "
                + d.path()
                + ", which is served: remove one of them from this server";
        LOG.error("{} {}", opening.dir.path(), opening.refused);
        new WorkerThread(world, "close-" + opening.dir.path().getFileName()).start(store::close);
        return;
      }
    }
    ServedDisk disk = new ServedDisk(opening.dir, store, new WriteAdmissionQueue(waiting));
    DiskMeter earlier = meters.put(disk.id(), store.meter());
    if (earlier != null) {
      store.meter().continueFrom(earlier);
    }
    disk.join(cluster);
    disks.add(disk);
    openings.remove(opening);
    LOG.info("Disk {} in {} is served", DiskName.id(disk.id()), disk.path());
  }

  /**
   * The blank paths that await the leader's consent. Call before {@link #reports}, so that no disk
   * is missing from both lists.
   */
  List<BlankDisk> blank() {
    return openings.stream().map(Opening::blank).filter(Objects::nonNull).toList();
  }

  /**
   * Formats the reported paths that the leader did not hold back. Waits briefly, so that the next
   * heartbeat has all of them and the first placement groups are not made from a few.
   *
   * @return whether there were any
   */
  boolean format(List<BlankDisk> reported, List<DiskHold> holds) {
    List<CompletableFuture<?>> formats = new ArrayList<>();
    for (BlankDisk blank : reported) {
      for (Opening opening : openings) {
        if (opening.dir.path().toString().equals(blank.path())
            && opening.gate.answer(blank, holds)) {
          formats.add(opening.finished);
        }
      }
    }
    if (formats.isEmpty()) {
      return false;
    }
    try {
      var _ =
          world.await(
              CompletableFuture.allOf(formats.toArray(CompletableFuture<?>[]::new)),
              FORMAT_TIMEOUT.toNanos());
    } catch (ExecutionException | TimeoutException e) {
      LOG.debug("Formatting continues in the background", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return true;
  }

  /** The disks in service, in the order in which they opened. More may be added later. */
  List<ServedDisk> all() {
    return List.copyOf(disks);
  }

  /** The store of a disk in service. */
  BlockStore serving(long disk) throws AshlarException {
    return inService(disk).store();
  }

  /** As {@link #inService}, but refuses a disk that hangs. Reads may still try such a disk. */
  ServedDisk responsive(long disk) throws AshlarException {
    ServedDisk served = inService(disk);
    served.hang().requireResponsive();
    return served;
  }

  /** Check this before the disks in service: a disk joins them before it leaves the openings. */
  private boolean opening(long disk) {
    return !openings.isEmpty() && openings.stream().anyMatch(o -> o.disk == disk && !o.failed());
  }

  /** Passes damage on a local disk to that disk's scrub, which then verifies the whole disk. */
  void damaged(BadBlock block) {
    for (ServedDisk d : disks) {
      if (d.id() == block.disk()) {
        d.damaged(block.block());
      }
    }
  }

  /**
   * Returns a disk in service. Throws RETRY if it is still opening, and DISK_FAILED if it is
   * unusable or unknown.
   */
  ServedDisk inService(long disk) throws AshlarException {
    boolean opening = opening(disk);
    for (ServedDisk d : disks) {
      if (d.id() == disk) {
        if (d.isForeign()) {
          throw new AshlarException(
              ErrorCode.DISK_FAILED,
              "Disk " + DiskName.id(disk) + " belongs to another cluster and is not served");
        }
        return d;
      }
    }
    if (opening) {
      throw new AshlarException(
          ErrorCode.RETRY, "Disk " + DiskName.id(disk) + " is still being opened: try again later");
    }
    throw new AshlarException(
        ErrorCode.DISK_FAILED,
        "This server has no disk "
            + DiskName.id(disk)
            + ": fetch the block locations from the master again");
  }

  /**
   * Sets the cluster id received from the master. Disks of other clusters go out of service.
   * Unbound disks still have to {@link ServedDisk#adopt} the id.
   */
  synchronized void join(long id) {
    if (id != 0 && id != cluster) {
      cluster = id;
      disks.forEach(d -> d.join(id));
    }
  }

  /** Records the feature level of the cluster. SSDs stay out of service while it is too low. */
  void setFeatureLevel(int next) {
    level = next;
    if (next < FeatureLevel.DEVICE_CLASSES
        && !warned
        && disks.stream().anyMatch(ServedDisk::isSsd)) {
      warned = true;
      LOG.warn(
          "{}: the SSDs are not used. --ssd needs feature level 5: update every server, then run 'ashlar upgrade'",
          server);
    }
  }

  /** The id of this server's cluster, 0 while unknown. */
  long cluster() {
    return cluster;
  }

  /**
   * The disk reports for a heartbeat: disks of this cluster or of none yet, and disks that are
   * still opening, which would count as lost if they were omitted.
   */
  List<DiskReport> reports() {
    List<DiskReport> reports = new ArrayList<>();
    for (Opening o : openings) {
      if (o.disk != 0 && (!o.failed() || o.blockedByEnvironment())) {
        reports.add(o.report());
      }
    }
    for (ServedDisk d : disks) {
      if (!d.isForeign()) {
        reports.add(d.report(level));
      }
    }
    return reports;
  }

  /** The disk reports for operators, including disks out of service and the reason. */
  List<DiskReport> allReports() {
    List<DiskReport> reports = new ArrayList<>();
    openings.forEach(o -> reports.add(o.report()));
    disks.forEach(d -> reports.add(d.report()));
    return reports;
  }

  /**
   * Replaces {@link #close} when a disk hangs. All files stay open for their current users, but the
   * responsive disks write a checkpoint for a fast restart.
   */
  synchronized void end() {
    closed = true;
    openings.forEach(o -> o.gate.close());
    List<WorkerThread> ends = new ArrayList<>();
    for (ServedDisk d : disks) {
      ends.add(
          new WorkerThread(world, server + "-end-" + DiskName.id(d.id())).start(d.store()::end));
    }
    long untilNs = world.nanoTime() + STOP_TIMEOUT.toNanos();
    for (WorkerThread end : ends) {
      var _ = end.join(Duration.ofNanos(untilNs - world.nanoTime()));
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    openings.forEach(o -> o.gate.close());
    disks.forEach(d -> d.store().close());
  }
}
