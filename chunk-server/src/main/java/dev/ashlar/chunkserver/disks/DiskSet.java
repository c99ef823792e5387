package dev.ashlar.chunkserver.disks;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.environment.ChunkServerEnvironment;
import dev.ashlar.chunkserver.environment.OpeningListener;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.io.DiskMeter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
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
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The disks of a server. A configured directory that is missing or empty when the server starts
 * becomes a new disk once the leader agrees ({@link FormatGate}). A disk that fails is opened again
 * ({@link DiskOpening}), and its path is never formatted. Thread-safe. No lock is held during I/O.
 */
public final class DiskSet implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(DiskSet.class);

  /** The bounds of the capacity of each disk's {@link WriteAdmissionQueue}. */
  private static final long MIN_QUEUED_BYTES = 16L << 20;

  private static final long MAX_QUEUED_BYTES = 256L << 20;

  private static final long MAX_HEAP_BYTES = Runtime.getRuntime().maxMemory();

  /**
   * How long startup waits for a disk. A disk that hangs, or whose log takes hours to replay, must
   * not keep the others out of service. This is below the 10 min after which the masters by default
   * give up on the whole server.
   */
  private static final Duration OPEN_TIMEOUT = Duration.ofMinutes(8);

  /**
   * The shorter wait once another disk is open or has failed, or this one can be reported as
   * opening by its id.
   */
  private static final Duration IDENTIFIED_OPEN_TIMEOUT = Duration.ofSeconds(15);

  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(20);

  /** Longest delay of a heartbeat for disks that are being formatted. */
  private static final Duration FORMAT_TIMEOUT = Duration.ofSeconds(4);

  private final String server;
  private final World world;
  private final DiskOpening.Context context;

  /** The disks in service. */
  private final List<ServedDisk> disks = new CopyOnWriteArrayList<>();

  /** The disks that are not in service, because they failed to open or are still opening. */
  private final List<DiskOpening> openings = new CopyOnWriteArrayList<>();

  /** The opening of each disk in service. Guarded by this. */
  private final Map<ServedDisk, DiskOpening> origins = new HashMap<>();

  /** The openings that startup has stopped waiting for. */
  private final Set<DiskOpening> late = ConcurrentHashMap.newKeySet();

  /** The last meter of each disk, whose counts outlast a reopening. Guarded by this. */
  private final Map<Long, DiskMeter> meters = new HashMap<>();

  private volatile long cluster;

  private volatile boolean closed;

  /** Opens one directory, formatting or recovering it as needed. */
  public interface Opener {
    public BlockStore open(DiskDir dir, OpeningListener listener) throws IOException;

    /** See {@link ChunkServerEnvironment#openReadOnly}. */
    default BlockStore openReadOnly(DiskDir dir, OpeningListener listener) throws IOException {
      throw new IOException(dir.path() + " cannot be opened for reading only");
    }

    /** Runs {@code before} on the thread that opens a directory. */
    static Opener of(ChunkServerEnvironment environment, Consumer<Path> before) {
      return new Opener() {
        @Override
        public BlockStore open(DiskDir dir, OpeningListener listener) throws IOException {
          before.accept(dir.path());
          return environment.open(dir, listener);
        }

        @Override
        public BlockStore openReadOnly(DiskDir dir, OpeningListener listener) throws IOException {
          before.accept(dir.path());
          return environment.openReadOnly(dir, listener);
        }
      };
    }
  }

  private DiskSet(DiskOpening.Context context) {
    this.context = context;
    server = context.server();
    world = context.world();
  }

  /**
   * Opens all directories in parallel and waits a limited time. A slower disk enters service later,
   * when it is open.
   *
   * @throws IOException if none can be opened
   */
  public static DiskSet open(
      String server, List<DiskDir> dirs, FormatGate.Inspector inspector, Opener opener, World world)
      throws IOException {
    return open(server, dirs, inspector, opener, OPEN_TIMEOUT, world);
  }

  public static DiskSet open(
      String server,
      List<DiskDir> dirs,
      FormatGate.Inspector inspector,
      Opener opener,
      Duration limit,
      World world)
      throws IOException {
    long startNs = world.nanoTime();
    DiskSet disks = new DiskSet(new DiskOpening.Context(server, inspector, opener, world));
    List<DiskOpening> all = dirs.stream().map(disks::beginOpening).toList();
    for (DiskOpening opening : all) {
      try {
        await(opening, all, startNs, limit, world);
      } catch (ExecutionException e) {
        throw new IllegalStateException(e); // the future only signals
      } catch (TimeoutException e) {
        LOG.warn(
            "{}: the disk in {} is not open yet; it will be served when recovery finishes",
            server,
            opening.dir.path());
        disks.late.add(opening);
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
    if (disks.openings.stream().allMatch(o -> o.failure() != null || o.gate.unwritable())
        && disks.disks.isEmpty()) {
      disks.close();
      Throwable first =
          Objects.requireNonNullElse(
              all.getFirst().failure(),
              new IOException("no permission to write to " + dirs.getFirst().path()));
      throw new IOException(
          "Chunk server " + server + " has no usable disk: " + first.getMessage(), first);
    }
    return disks;
  }

  /**
   * Opens the disks again that have failed, or that are read-only and can be written now.
   *
   * @param release closes a disk; may block
   */
  public synchronized void reopen(Consumer<ServedDisk> release) {
    for (ServedDisk d : disks) {
      DiskOpening origin = Objects.requireNonNull(origins.get(d));
      if (!closed && origin.isOver(d)) {
        DiskOpening next = origin.successor(d);
        openings.add(next); // first, so that no request finds the disk in neither list
        withdraw(d);
        serveWhenOpen(next);
        next.start(() -> release.accept(d));
      }
    }
  }

  private void withdraw(ServedDisk disk) {
    disks.remove(disk);
    Objects.requireNonNull(origins.remove(disk)).stop();
    disk.hang().stalled(0, false);
  }

  private DiskOpening beginOpening(DiskDir dir) {
    DiskOpening opening = new DiskOpening(context, dir, null);
    openings.add(opening);
    opening.start(() -> {});
    return opening;
  }

  private void serveWhenOpen(DiskOpening opening) {
    var _ =
        opening.store.thenAccept(store -> {
          if (!serve(opening, store)) {
            var _ = closing(store, store::close).join(closed ? STOP_TIMEOUT : Duration.ZERO);
          }
          opening.finished.complete(true);
        });
  }

  private WorkerThread closing(BlockStore store, Runnable close) {
    return new WorkerThread(world, server + "-close-" + DiskName.id(store.diskId()))
        .start(close::run);
  }

  /**
   * Opens the directories that are new, ends the pause of those that have failed or are read-only,
   * and takes the disks of all others than {@code dirs} out of service.
   *
   * @return those disks, which the caller must close
   */
  public synchronized List<ServedDisk> reconfigure(List<DiskDir> dirs) {
    List<Path> wanted = dirs.stream().map(DiskDir::path).toList();
    for (DiskOpening opening : List.copyOf(openings)) {
      boolean startsAnew =
          opening.failure() != null && (!opening.wasServed() || opening.worker.isStopped());
      if (startsAnew || !wanted.contains(opening.dir.path())) {
        openings.remove(opening);
        opening.stop();
      }
      opening.worker.wake();
    }
    List<ServedDisk> released = disks.stream().filter(d -> !wanted.contains(d.path())).toList();
    released.forEach(this::withdraw);
    disks.forEach(d -> Objects.requireNonNull(origins.get(d)).worker.wake());
    for (DiskDir dir : dirs) {
      if (!closed
          && disks.stream().noneMatch(d -> d.path().equals(dir.path()))
          && openings.stream().noneMatch(o -> o.dir.path().equals(dir.path()))) {
        serveWhenOpen(beginOpening(dir));
      }
    }
    return released;
  }

  private static void await(
      DiskOpening opening, List<DiskOpening> all, long startNs, Duration limit, World world)
      throws InterruptedException, ExecutionException, TimeoutException {
    while (true) {
      boolean alone =
          opening.disk() == 0
              && all.stream().noneMatch(o -> o.store.isDone() || o.failure() != null);
      Duration timeout =
          alone || limit.compareTo(IDENTIFIED_OPEN_TIMEOUT) < 0 ? limit : IDENTIFIED_OPEN_TIMEOUT;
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

  /** Puts a disk into service. Returns false if it is not wanted. */
  private synchronized boolean serve(DiskOpening opening, BlockStore store) {
    if (closed || !openings.contains(opening)) {
      return false;
    }
    for (ServedDisk d : disks) {
      if (d.id() == store.diskId()) {
        String reason =
            "is a copy of the disk in "
                + d.path()
                + ", which is served: remove one of them from this server";
        opening.refuse(reason);
        LOG.error("{} {}", opening.dir.path(), reason);
        return false;
      }
    }
    ServedDisk disk =
        new ServedDisk(opening.dir, store, new WriteAdmissionQueue(this::queuedBytes));
    DiskMeter earlier = meters.put(disk.id(), store.meter());
    if (earlier != null) {
      store.meter().continueFrom(earlier);
    }
    disk.join(cluster);
    origins.put(disk, opening);
    disks.add(disk);
    openings.remove(opening);
    LOG.info("Disk {} in {} is served", DiskName.id(disk.id()), disk.path());
    return true;
  }

  /** The disks in service share a sixteenth of the heap for their waiting writes. */
  private long queuedBytes() {
    long share = MAX_HEAP_BYTES / 16 / Math.max(1, disks.size());
    return Math.clamp(share, MIN_QUEUED_BYTES, MAX_QUEUED_BYTES);
  }

  /**
   * The blank paths that await the leader's consent. Call before {@link #reports}, so that no disk
   * is missing from both lists.
   */
  public List<BlankDisk> blank() {
    return openings.stream().map(DiskOpening::blank).filter(Objects::nonNull).toList();
  }

  /**
   * Formats the reported paths that the leader did not hold back. Waits briefly, so that the next
   * heartbeat has all of them and the first placement groups are not made from a few.
   *
   * @return whether there were any
   */
  public boolean format(List<BlankDisk> reported, List<DiskHold> holds) {
    List<CompletableFuture<?>> formats = new ArrayList<>();
    for (BlankDisk blank : reported) {
      for (DiskOpening opening : openings) {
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
  public List<ServedDisk> all() {
    return List.copyOf(disks);
  }

  /** The store of a disk in service. */
  public BlockStore serving(long disk) throws AshlarException {
    return inService(disk).store();
  }

  /**
   * As {@link #inService}, for writers, who must not wait for a disk that hangs or is recovering
   * from a failure. Reads may still try such a disk.
   */
  public ServedDisk responsive(long disk) throws AshlarException {
    ServedDisk served;
    try {
      served = inService(disk);
    } catch (AshlarException e) {
      boolean starting = openings.stream().anyMatch(o -> o.disk() == disk && !o.wasServed());
      throw e.code() == ErrorCode.RETRY && !starting
          ? new AshlarException(ErrorCode.DATA_AWAY, String.valueOf(e.getMessage()), e)
          : e;
    }
    served.hang().requireResponsive();
    return served;
  }

  private boolean opening(long disk) {
    return !openings.isEmpty() && openings.stream().anyMatch(o -> o.disk() == disk && o.isAway());
  }

  /** Passes damage on a local disk to that disk's scrub. */
  public void damaged(BadBlock block) {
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
  public ServedDisk inService(long disk) throws AshlarException {
    // A disk joins one list before it leaves the other, so the openings are checked on both sides.
    boolean opening = opening(disk);
    for (ServedDisk d : disks) {
      if (d.id() == disk) {
        if (d.isForeign()) {
          throw new AshlarException(
              ErrorCode.DISK_FAILED,
              "Disk " + DiskName.id(disk) + " belongs to another cluster and is not served");
        }
        if (!d.store().isFailed()) {
          return d;
        }
        opening = true; // with the next heartbeat
      }
    }
    if (opening || opening(disk)) {
      throw new AshlarException(
          ErrorCode.RETRY, "Disk " + DiskName.id(disk) + " is being opened: try again later");
    }
    for (DiskOpening o : openings) {
      if (o.disk() == disk) {
        throw new AshlarException(
            ErrorCode.DISK_FAILED,
            "Disk " + DiskName.id(disk) + " has failed: " + o.report().error());
      }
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
  public synchronized void join(long id) {
    if (id != 0 && id != cluster) {
      cluster = id;
      disks.forEach(d -> d.join(id));
    }
  }

  /** The id of this server's cluster, 0 while unknown. */
  public long cluster() {
    return cluster;
  }

  /**
   * The disk reports for a heartbeat: disks of this cluster or of none yet, and disks that are
   * still opening, which would count as lost if they were omitted. One that hangs at the start
   * before its id is read has the id 0, and the leader finds it by its path.
   */
  public List<DiskReport> reports() {
    List<DiskReport> reports = new ArrayList<>();
    for (DiskOpening o : openings) {
      boolean hangs = late.contains(o) && !o.started.isDone();
      if (hangs || (o.disk() != 0 && (o.isAway() || o.wasServed()))) {
        reports.add(o.report());
      }
    }
    for (ServedDisk d : disks) {
      reports.removeIf(r -> r.disk() == d.id());
      if (!d.isForeign()) {
        DiskReport r = d.report();
        // A disk counts as failed only if it cannot be opened again.
        reports.add(r.state() == DiskState.FAILED ? d.report(DiskState.OPENING, r.error()) : r);
      }
    }
    return reports;
  }

  /** Describes the recoveries that are under way; empty if there is none. */
  public String progress() {
    return openings.stream()
        .map(opening -> opening.progress().describe())
        .filter(work -> !work.isEmpty())
        .collect(Collectors.joining("; "));
  }

  /** The disk reports for operators, including disks out of service and the reason. */
  public List<DiskReport> allReports() {
    List<DiskReport> reports = new ArrayList<>();
    openings.forEach(o -> reports.add(o.report()));
    disks.forEach(d -> reports.add(d.report()));
    return reports;
  }

  /**
   * Replaces {@link #close} when a disk hangs. All files stay open for their current users, but the
   * responsive disks write a checkpoint for a fast restart.
   */
  public void end() {
    stop(BlockStore::end);
  }

  @Override
  public void close() {
    stop(BlockStore::close);
  }

  /** Stops all disks in parallel, and waits a limited time. */
  private void stop(Consumer<BlockStore> stop) {
    List<WorkerThread> threads = new ArrayList<>();
    synchronized (this) {
      closed = true;
      for (DiskOpening opening : openings) {
        opening.stop();
        if (opening.wasServed()) {
          threads.add(opening.worker); // it may be closing the disk
        }
      }
      for (ServedDisk d : disks) {
        Objects.requireNonNull(origins.get(d)).stop();
        threads.add(closing(d.store(), () -> stop.accept(d.store())));
      }
    }
    long untilNs = world.nanoTime() + STOP_TIMEOUT.toNanos();
    for (WorkerThread thread : threads) {
      var _ = thread.join(Duration.ofNanos(untilNs - world.nanoTime()));
    }
  }
}
