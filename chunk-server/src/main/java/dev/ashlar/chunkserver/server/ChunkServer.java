package dev.ashlar.chunkserver.server;

import dev.ashlar.chunkserver.access.StoredRevocations;
import dev.ashlar.chunkserver.access.TokenVerifier;
import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.disks.DiskMonitor;
import dev.ashlar.chunkserver.disks.DiskSet;
import dev.ashlar.chunkserver.disks.HangGuard;
import dev.ashlar.chunkserver.disks.ParityWorker;
import dev.ashlar.chunkserver.disks.ServedDisk;
import dev.ashlar.chunkserver.environment.ChunkServerEnvironment;
import dev.ashlar.chunkserver.environment.RealChunkServerEnvironment;
import dev.ashlar.chunkserver.heartbeat.DriveCache;
import dev.ashlar.chunkserver.heartbeat.HeartbeatOutbox;
import dev.ashlar.chunkserver.heartbeat.MasterLink;
import dev.ashlar.chunkserver.heartbeat.PeerProber;
import dev.ashlar.chunkserver.rebuild.BoundedWait;
import dev.ashlar.chunkserver.rebuild.ErasureCodes;
import dev.ashlar.chunkserver.requests.BlockReads;
import dev.ashlar.chunkserver.requests.ChunkHandler;
import dev.ashlar.chunkserver.requests.LocalRequest;
import dev.ashlar.chunkserver.requests.TrafficMeter;
import dev.ashlar.chunkserver.scheduling.BackgroundWindow;
import dev.ashlar.chunkserver.scheduling.ClientLoad;
import dev.ashlar.chunkserver.scheduling.PerDiskExecutor;
import dev.ashlar.chunkserver.scheduling.Throttle;
import dev.ashlar.chunkserver.scrub.ParityRepair;
import dev.ashlar.chunkserver.scrub.ParityVerifier;
import dev.ashlar.chunkserver.scrub.ScrubSettings;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.tasks.BlockReporter;
import dev.ashlar.chunkserver.tasks.LocalTaskExecutor;
import dev.ashlar.chunkserver.tasks.RpcPeers;
import dev.ashlar.chunkserver.tasks.TaskRunner;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.Release;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.RevocationFeed;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.BlankDisk;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.rpc.RpcHandler;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongFunction;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A chunk server: wires together its disks, its RPC port and its link to the masters. Several can
 * run in one process and share the network threads. {@link #close} stops everything that the server
 * started.
 */
public final class ChunkServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ChunkServer.class);

  /** The most blocks queued for verification after a failed read; the scrub finds the others. */
  private static final int MAX_SUSPECTS = 256;

  private final ChunkServerConfig config;
  private final World world;
  private final long boot;
  private final String listenHost;
  private final long startedMs;
  private final Deque<Part> parts = new ArrayDeque<>();
  private final Set<Long> reportingDisks = ConcurrentHashMap.newKeySet();
  private final Set<Long> adoptingDisks = ConcurrentHashMap.newKeySet();
  private final Set<BlockReads.DiskBlock> suspects = ConcurrentHashMap.newKeySet();
  private final TokenVerifier gate;
  private final RevocationFeed revocations;
  private final StoredRevocations storedRevocations;
  private final Set<Long> savingRevocations = ConcurrentHashMap.newKeySet();
  private final HeartbeatOutbox outbox = new HeartbeatOutbox(this::requestHeartbeat);
  private final InetSocketAddress address;
  private final DiskSet disks;
  private final PeerProber prober;
  private final ChunkServerEnvironment.Port port;
  private final TrafficMeter traffic;
  private final TaskRunner tasks;
  private final BlockReporter reporter;
  private final DriveCache drives;
  private final ToLongFunction<Drive> driveWork;

  private final Map<ServedDisk, DiskMonitor> monitors =
      Collections.synchronizedMap(new LinkedHashMap<>());
  private final Map<ServedDisk, ParityWorker> parityWorkers =
      Collections.synchronizedMap(new LinkedHashMap<>());
  private final AtomicReference<@Nullable List<DiskDir>> nextDisks = new AtomicReference<>();
  private final boolean requiresEncryption;
  private volatile List<String> knownMasters = List.of();
  private final ParityRepair parityRepair;
  private final ClientLoad load;

  /** Whether blocks are being rebuilt or moved anywhere in the cluster. */
  private volatile boolean rebuilding;

  private @Nullable DiskSet openDisks;

  /** The number of heartbeats so far. Heartbeat thread only. */
  private long heartbeatCount;

  /** The disks in the heartbeat whose reply is being handled. Heartbeat thread only. */
  private List<DiskReport> reported = List.of();

  private List<BlankDisk> reportedBlank = List.of();

  private volatile @Nullable List<DiskReport> lastReports;
  private volatile @Nullable ChunkHandler handler;
  private volatile @Nullable MasterLink link;

  /**
   * Binds the port, opens and recovers the disks, then starts serving and sending heartbeats.
   * Returns once the server accepts requests; it does not wait for a master, and only a limited
   * time for a disk.
   *
   * @throws IOException if the port is taken or no disk works
   */
  public static ChunkServer start(ChunkServerConfig config) throws IOException {
    return start(config, null, false);
  }

  /**
   * As {@link #start(ChunkServerConfig)}, with mutual TLS if there are credentials.
   *
   * @param requireEncryption whether to refuse a disk that dm-crypt does not encrypt
   */
  public static ChunkServer start(
      ChunkServerConfig config, @Nullable Credentials credentials, boolean requireEncryption)
      throws IOException {
    return start(config, new RealChunkServerEnvironment(credentials, requireEncryption));
  }

  /** As {@link #start(ChunkServerConfig)}, with the given network, disks and clocks. */
  public static ChunkServer start(ChunkServerConfig config, ChunkServerEnvironment environment)
      throws IOException {
    return new ChunkServer(config, environment);
  }

  private ChunkServer(ChunkServerConfig config, ChunkServerEnvironment environment)
      throws IOException {
    this.config = config;
    world = environment.world();
    driveWork = environment::work;
    requiresEncryption = environment.requiresEncryption();
    listenHost = config.bind().getHostString();
    traffic = new TrafficMeter(config.name(), world::nanoTime);
    boot = world.secure().nextLong() >>> 1;
    startedMs = world.wallMs();
    gate = new TokenVerifier(world::wallMs);
    storedRevocations = new StoredRevocations(environment.credentials());
    boolean started = false;
    try {
      // Bind the port first, so that a second server with the same settings fails before it touches
      // the disks.
      port = environment.listen(config.bind(), config.name(), this::handle);
      closeOnShutdown(port.listener());
      address = port.address();
      if (config.advertise().isEmpty() && address.getAddress().isAnyLocalAddress()) {
        throw new IOException(
            "Chunk server "
                + config.name()
                + " listens on all addresses: set --advertise to the HOST:PORT that others should use");
      }
      warnIfNameIsLoopback();
      RpcSender masters = closeOnShutdown(environment.masters(config.name()));
      RpcSender others = closeOnShutdown(environment.servers(config.name()));
      prober = new PeerProber(closeOnShutdown(environment.servers(config.name())));
      disks =
          DiskSet.open(
              config.name(),
              config.disks(),
              environment::inspect,
              DiskSet.Opener.of(environment, storedRevocations::load),
              world);
      openDisks = disks;
      load = new ClientLoad(world::nanoTime);
      Throttle throttle =
          new Throttle(
              config.rebuild().bytesPerSecond(),
              config.rebuild().busyBytesPerSecond(),
              load::busy,
              world::nanoTime);
      BackgroundWindow window = new BackgroundWindow(config.rebuild(), load, gate::leaderClockMs);
      RpcPeers peers = new RpcPeers(bypassingForOwnReads(others), config.rebuild().slowSource());
      parityRepair =
          new ParityRepair(
              new ParityVerifier(peers, ErasureCodes::of, world),
              request -> master().call(request),
              this::advertised);
      LocalTaskExecutor work =
          new LocalTaskExecutor(
              disks,
              peers,
              config.rebuild(),
              throttle,
              window,
              this::advertised,
              outbox,
              this::reportSuspectSource,
              parityRepair,
              world);
      tasks =
          new TaskRunner(
              config.name(), config.rebuild().slots(), config.disks().size(), work, outbox, world);
      drives = new DriveCache(environment::drives, tasks::submitMaintenance, world::nanoTime);
      ChunkHandler requests =
          new ChunkHandler(
              config.name(),
              gate,
              disks,
              load,
              window,
              this::suspect,
              others,
              masters,
              peers,
              work,
              world);
      MasterLink l =
          new MasterLink(world, config, masters, outbox, this::heartbeat, this::handleOrders);
      reporter = new BlockReporter(config.name(), l, tasks, world, config.reportBlocks());
      closeOnShutdown(l);
      revocations = new RevocationFeed(environment.credentials(), l::call, world);
      closeOnShutdown(revocations);
      parts.add(() -> {
        work.stop();
        return tasks.stop();
      });
      parts.add(requests::stop);
      parts.add(this::stopDiskMonitors);
      startDiskMonitors();
      handler = requests;
      link = l;
      l.start();
      revocations.start();
      started = true;
      LOG.info(
          "Chunk server {} serves {} disks at {}; {} blank paths wait for the leader",
          config.name(),
          disks.all().size(),
          advertised(),
          disks.blank().size());
    } finally {
      if (!started) {
        close();
      }
    }
  }

  /** Warns if the listen name is loopback here. Debian maps the host's name to 127.0.1.1. */
  private void warnIfNameIsLoopback() {
    if (!address.isUnresolved()
        && address.getAddress().isLoopbackAddress()
        && !listenHost.equals("localhost")
        && !listenHost.equals(address.getAddress().getHostAddress())) {
      LOG.warn(
          "{} resolves to a loopback address here, so other hosts cannot connect: correct /etc/hosts, or use --listen 0.0.0.0:{} --advertise {}",
          listenHost,
          address.getPort(),
          advertised());
    }
  }

  /** A component to stop at shutdown. Stopping returns whether all its threads have ended. */
  private interface Part {
    boolean stop() throws Exception;
  }

  private <T> T closeOnShutdown(T part) {
    if (part instanceof AutoCloseable closeable) {
      parts.add(() -> {
        closeable.close();
        return true;
      });
    }
    return part;
  }

  /** Reports every later request to the observer. */
  public void observe(OperationObserver observer) {
    port.observe().accept(observer);
  }

  /** Lets other notifiers ask the one of this process whom it has told of an outage. */
  public void announceTold(LongFunction<AlertReply.Told> told) {
    Objects.requireNonNull(handler).announceTold(told);
  }

  /** The bound RPC address. */
  public InetSocketAddress address() {
    return address;
  }

  /** The host:port that the masters hand out for this server. */
  public String advertised() {
    if (!config.advertise().isEmpty()) {
      return config.advertise();
    }
    // Keep a host name unresolved: its local address may be unreachable from elsewhere.
    return listenHost + ":" + address.getPort();
  }

  /**
   * The state of all configured disks, including those out of service. After {@link #close}, their
   * last state.
   */
  public List<DiskReport> disks() {
    List<DiskReport> last = lastReports;
    List<String> order = config.disks().stream().map(d -> d.path().toString()).toList();
    List<DiskReport> all = last == null ? disks.allReports() : last;
    return all.stream().sorted(Comparator.comparingInt(d -> order.indexOf(d.path()))).toList();
  }

  /** Whether a leading master answered the last heartbeat. */
  public boolean connected() {
    MasterLink l = link;
    return l != null && l.connected();
  }

  /**
   * Asks the leader why this server must hold back the eviction of others; empty if it need not.
   */
  public String evictionObstacle() throws AshlarException {
    return master()
        .call(new MonitorRequest.GetEvictionObstacle(config.name()), MasterReply.Text.class)
        .text();
  }

  private void handle(RpcRequest request) {
    RpcHandler h = handler;
    if (h == null) {
      request.payload().release();
      request.fail(ErrorCode.RETRY, "Chunk server " + config.name() + " is starting or stopping");
    } else {
      h.handle(traffic.measure(request));
    }
  }

  private RpcSender bypassingForOwnReads(RpcSender network) {
    return (to, message, payload, timeout) -> {
      if (!(message instanceof ChunkRequest.ReadBlock read) || !to.equals(advertised())) {
        return network.send(to, message, payload, timeout);
      }
      try {
        HangGuard hang = disks.inService(read.disk()).hang();
        LocalRequest request = new LocalRequest(read, new CompletableFuture<>());
        handle(request);
        return new BoundedWait(world)
            .limit(hang.untilHung(request.answer()), timeout, "A local disk did not answer")
            .whenComplete((_, failure) -> {
              if (failure != null) {
                RpcSender.discard(request.answer());
              }
            });
      } catch (AshlarException e) {
        return CompletableFuture.failedFuture(e);
      }
    };
  }

  private void requestHeartbeat() {
    MasterLink l = link;
    if (l != null) {
      l.requestHeartbeat();
    }
  }

  /**
   * Starts the monitor and the parity scrub of every disk that came into service since the last
   * call.
   */
  private void startDiskMonitors() {
    for (ServedDisk d : disks.all()) {
      try {
        if (!monitors.containsKey(d)) {
          DiskMonitor monitor =
              new DiskMonitor(
                  config.name(),
                  d,
                  config.timing(),
                  scrubSettings(),
                  outbox,
                  this::requestHeartbeat,
                  world);
          monitor.start();
          monitors.put(d, monitor);
        }
        parityWorkers.computeIfAbsent(
            d, _ -> new ParityWorker(config.name(), d, scrubSettings(), parityRepair, world));
      } catch (OutOfMemoryError e) {
        LOG.error("Cannot start the threads that monitor the disk in {}", d.path(), e);
        return; // the next heartbeat tries again, and this one must not fail
      }
    }
  }

  private ScrubSettings scrubSettings() {
    return config.timing().scrub(world, () -> rebuilding || load.active());
  }

  private boolean stopDiskMonitors() {
    boolean ended = true;
    for (ServedDisk d : monitors.keySet().toArray(new ServedDisk[0])) {
      ended &= stopMonitoring(d);
    }
    return ended;
  }

  private boolean stopMonitoring(ServedDisk disk) {
    DiskMonitor monitor = monitors.remove(disk);
    ParityWorker worker = parityWorkers.remove(disk);
    boolean ended = monitor == null || monitor.stop();
    return (worker == null || worker.stop()) && ended;
  }

  /** Serves these directories from the next heartbeat on, and closes the disks in all others. */
  public void setDisks(List<DiskDir> dirs) {
    nextDisks.set(List.copyOf(dirs));
    requestHeartbeat();
  }

  /** The masters' addresses as the leader has last listed them. Empty until then. */
  public List<String> masters() {
    return knownMasters;
  }

  private void release(ServedDisk disk) {
    var _ = stopMonitoring(disk);
    disk.store().close();
    LOG.info("Disk {} in {} is closed", DiskName.id(disk.id()), disk.path());
  }

  /** Builds the next heartbeat. Heartbeat thread only. */
  private MasterRequest.Heartbeat heartbeat(HeartbeatOutbox.Batch batch) {
    List<DiskDir> dirs = nextDisks.getAndSet(null);
    for (ServedDisk d : dirs == null ? List.<ServedDisk>of() : disks.reconfigure(dirs)) {
      new WorkerThread(world, config.name() + "-release-" + DiskName.id(d.id()))
          .start(() -> release(d));
    }
    disks.reopen(this::release);
    startDiskMonitors();
    List.copyOf(monitors.values()).forEach(DiskMonitor::detectHang);
    reportedBlank = disks.blank();
    reported = drives.addTo(disks.reports());
    for (ServedDisk d : disks.all()) {
      reported.stream()
          .filter(r -> r.disk() == d.id())
          .forEach(
              r -> d.store().meter().drivesWorked(r.drives().stream().mapToLong(driveWork).sum()));
    }
    return new MasterRequest.Heartbeat(
        config.name(),
        advertised(),
        config.domain(),
        boot,
        reported,
        batch.results(),
        batch.bad().stream().map(this::withCause).toList(),
        tasks.freeSlots(),
        ++heartbeatCount,
        tasks.openTasks(),
        startedMs,
        FeatureLevel.LATEST,
        config.host(),
        reportedBlank,
        prober.takeResults(),
        world.wallMs(),
        requiresEncryption,
        Release.VERSION);
  }

  /**
   * Handles a heartbeat reply on the heartbeat thread. Blocks only briefly, to format new disks.
   */
  private void handleOrders(MasterReply.Orders orders) {
    long before = disks.cluster();
    disks.join(orders.cluster());
    knownMasters = orders.masters();
    rebuilding = orders.rebuilding();
    boolean formatted = disks.format(reportedBlank, orders.held());
    for (ServedDisk d : disks.all()) {
      d.scrub().noteRequest(orders.scrubRequest());
      d.hang().judged(Arrays.stream(orders.hung()).anyMatch(id -> id == d.id()));
      if (d.isUnbound()) {
        submitOnce(adoptingDisks, d.id(), d.id(), d::adopt);
      }
      if (!d.isForeign() && storedRevocations.isOutdated(d.path())) {
        submitOnce(savingRevocations, d.id(), d.id(), () -> storedRevocations.save(d.path()));
      }
      // A stamp that the leader has not seen yet must not be overwritten.
      boolean seen = reported.stream().anyMatch(r -> r.disk() == d.id() && r.history() != null);
      if (seen && !d.isForeign() && orders.stamp().length > 0) {
        d.stamp(orders.stamp());
      }
    }
    if (revocations.ensureLoaded()) { // until then, no token is accepted
      gate.keys(orders.keys());
    }
    gate.clock(orders.clockMs());
    prober.start(orders.probes());
    orders.tasks().forEach(tasks::accept);
    traffic.takeReport().ifPresent(Objects.requireNonNull(link)::post);
    for (long disk : orders.wanted()) {
      report(disk);
    }
    if (disks.cluster() != before || formatted) {
      requestHeartbeat(); // the leader must learn at once which disks are usable
    }
  }

  private BadBlock withCause(BadBlock bad) {
    boolean unreadable =
        disks.all().stream()
            .anyMatch(d -> d.id() == bad.disk() && d.store().meter().couldNotRead(bad.block()));
    return new BadBlock(bad.block(), bad.disk(), bad.reason(), unreadable, bad.wrongSlices());
  }

  /**
   * Reports a suspect block on another server's disk to the master. Best effort: the next reader of
   * the block finds the damage again.
   */
  private void reportSuspectSource(BadBlock block) {
    var report = new MasterRequest.ReportBad(block.block(), block.disk(), block.reason());
    String what = "report damaged block " + block.block() + " on disk " + DiskName.id(block.disk());
    if (!tasks.submitMaintenance(
        PerDiskExecutor.NO_DISK, () -> attempt(what, () -> master().call(report)))) {
      LOG.info("Cannot {} now: the queue is full", what);
    }
  }

  /** Runs work that is repeated later if it fails. */
  private static void attempt(String what, Calls.Action<AshlarException> work) {
    try {
      work.run();
    } catch (AshlarException e) {
      LOG.info("Cannot {} now: {}", what, e.getMessage());
    }
  }

  /** Schedules the verification of a block that could not be sent to a reader. */
  private void suspect(BlockReads.DiskBlock b) {
    if (suspects.size() < MAX_SUSPECTS) {
      String what = "check " + b.block() + " on disk " + DiskName.id(b.disk());
      submitOnce(suspects, b, b.disk(), () -> attempt(what, () -> verify(b)));
    }
  }

  private void verify(BlockReads.DiskBlock b) throws AshlarException {
    BlockStore store = disks.serving(b.disk());
    if (store.unreadable().isConfirmed(b.block())) {
      return;
    }
    for (BadBlock found : store.verify(List.of(b.block()))) {
      outbox.bad(found);
      disks.damaged(found);
    }
  }

  private MasterLink master() throws AshlarException {
    MasterLink l = link;
    if (l == null) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, "No master is known yet");
    }
    return l;
  }

  private void report(long disk) {
    String what = "send the block report of disk " + DiskName.id(disk);
    submitOnce(
        reportingDisks,
        disk,
        disk,
        () -> attempt(what, () -> reporter.report(disks.serving(disk))));
  }

  /**
   * Queues a job on a disk's maintenance thread, unless the same job is already queued there.
   *
   * @param queued the keys of the queued jobs of this kind
   */
  private <K> void submitOnce(Set<K> queued, K key, long disk, Runnable job) {
    Runnable dequeued =
        () -> {
          queued.remove(key); // a request that arrives during the job needs another run
          job.run();
        };
    if (queued.add(key) && !tasks.submitMaintenance(disk, dequeued)) {
      queued.remove(key);
    }
  }

  /**
   * Stops accepting requests, stops the components and closes the disks. Components stop in the
   * order of their registration, since each uses later ones. Every acknowledged seal is already
   * durable. If a disk hangs, all disks stay open until the process ends, rather than being closed
   * while in use.
   */
  @Override
  public synchronized void close() {
    handler = null;
    boolean ended = true;
    for (Part part = parts.poll(); part != null; part = parts.poll()) {
      try {
        ended &= part.stop();
      } catch (Exception e) {
        LOG.warn("A component of chunk server {} did not stop cleanly", config.name(), e);
      }
    }
    DiskSet open = openDisks;
    openDisks = null;
    if (open == null) {
      return;
    }
    lastReports = open.allReports();
    if (ended) {
      open.close();
    } else {
      LOG.error(
          "A disk of chunk server {} is not responding: the disks stay open until the process ends",
          config.name());
      open.end();
    }
  }
}
