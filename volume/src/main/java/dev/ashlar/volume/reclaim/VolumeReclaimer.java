package dev.ashlar.volume.reclaim;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.message.MonitorRequest.VolumeBacklog;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.WorkShare;
import dev.ashlar.volume.attachment.Leases;
import dev.ashlar.volume.attachment.SharedLog;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.LogStatus;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.conversion.Conversion;
import dev.ashlar.volume.engine.DefragmentationPass;
import dev.ashlar.volume.engine.FreeSpace;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.inspection.VolumeUsers;
import dev.ashlar.volume.keeper.StoreKeeper;
import dev.ashlar.volume.lease.Holder;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.lifecycle.Expiry;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains the stores of snapshots, reclaims the garbage of detached volumes, and defragments
 * them. Each maintenance process runs one, for its share of the volumes. For one thread.
 *
 * <p>It takes a lease only if there is work, and only for a slice of time. Every other writer
 * breaks that lease.
 */
public final class VolumeReclaimer {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeReclaimer.class);
  private static final Duration SLICE = Duration.ofSeconds(1);
  private static final Duration MAX_ROUND = Duration.ofSeconds(3);

  /** Longer than the interval at which a waiting writer asks for the lease. */
  private static final Duration BUSY_PAUSE = Duration.ofMillis(400);

  private static final Duration IDLE_PAUSE = Duration.ofSeconds(2);
  private static final Duration IDLE_PAUSE_PER_VOLUME = Duration.ofMillis(3);
  private static final long RETRY_NS = Duration.ofSeconds(20).toNanos();

  private static final long MIN_GARBAGE_BYTES = 1 << 20;

  /** The values that decide whether a volume needs cleaning. */
  private record Inputs(
      long logBytes, SharedLog.Bounds shared, long freePercent, boolean degraded) {}

  private final Catalog catalog;
  private final World world;
  private final Leases leases;
  private final VolumeCensus census;
  private final StoreKeeper stores;
  private Conversion conversion;

  // By inode.
  private final Map<Long, Inputs> clean = new HashMap<>();
  private final Map<Long, Long> dueNs = new HashMap<>();
  private final Map<Long, DefragmentationPass> passes = new HashMap<>();

  private boolean degraded;

  public VolumeReclaimer(AshlarFileSystem fs, World world) {
    this.world = world;
    catalog = new Catalog(fs, world);
    leases = new Leases(new Holder(catalog, VolumeFiles.CLEANER_PROCESS));
    census = new VolumeCensus(catalog);
    conversion = new Conversion(catalog);
    stores = new StoreKeeper(catalog, new DetachedVolumes(catalog, leases, census));
  }

  /** The sizes of all volumes as of the last round. */
  public HealthReport.Provisioning totals() {
    return census.totals(this::usedBytes);
  }

  /** Counts an overwrite twice until it has been absorbed. */
  private long usedBytes(VolumeCensus.Entry entry) {
    return Math.min(
        entry.sizeBytes,
        entry.usedBytes + (entry.row == null ? 0 : stores.mappedBytes(entry.row.row().id())));
  }

  /** How much the volumes on SSDs can still grow, as of the last round. */
  private long unallocatedSsdBytes() {
    return census.entries().stream()
        .filter(entry -> Policy.parse(entry.file.policy()).ssd())
        .mapToLong(entry -> entry.sizeBytes - usedBytes(entry))
        .sum();
  }

  /** The volumes with snapshots that wait for this job, the longest delays first. */
  public List<VolumeBacklog> backlogs() {
    return stores.backlogs().stream()
        .sorted(
            Comparator.comparingLong(VolumeBacklog::slowedMs)
                .thenComparingLong(VolumeBacklog::unabsorbedMs)
                .reversed())
        .toList();
  }

  /** What the leader is to know after a round. */
  public MonitorRequest.ReportVolumes report(WorkShare share) throws AshlarException {
    double garbage = stores.garbageShare();
    for (VolumeCensus.Entry entry : census.entries()) {
      long bytes = entry.garbageBytes;
      garbage +=
          bytes < MIN_GARBAGE_BYTES
              ? 0
              : (double) bytes
                  / Math.max(
                      1, catalog.gauge.measure(Policy.parse(entry.file.policy())).capacityBytes());
    }
    return new MonitorRequest.ReportVolumes(
        totals(),
        unallocatedSsdBytes(),
        backlogs().stream().limit(MonitorRequest.ReportVolumes.MAX_BACKLOGS).toList(),
        share,
        (int) (1000 * garbage));
  }

  /** The volumes that could not be read or cleaned at the last attempt. */
  public Map<String, Exception> failures() {
    Map<String, Exception> failures = stores.failures();
    failures.putAll(conversion.failures());
    for (VolumeCensus.Entry entry : census.entries()) {
      if (entry.failure != null) {
        failures.put("volume " + entry.name, entry.failure);
      }
    }
    return failures;
  }

  /** A round for all volumes. */
  public Duration round() throws AshlarException {
    return roundOf(WorkShare.ALL);
  }

  /**
   * Works for a few seconds, or for one rewrite of fragments, and returns how long to pause before
   * the next round.
   */
  public Duration roundOf(WorkShare share) throws AshlarException {
    VolumeReply.Page page = catalog.rows();
    VolumeReply.Directory directory = page.directory();
    boolean hasFiles =
        directory != null
            && (directory.strays() > 0 || directory.suspended() || !page.volumes().isEmpty());
    if (!catalog.hasRows() || (hasFiles && catalog.isCopy())) {
      census.update(
          catalog.entries("").stream()
              .filter(entry ->
                  entry.attr().nodeType() == NodeType.FILE
                      && SnapshotNames.isValid(entry.name())
                      && share.includes(entry.attr().inode()))
              .map(entry ->
                  new VolumeCensus.Listed(new VolumeRef(entry.name(), ""), entry.attr(), null))
              .toList());
      stores.release();
      return IDLE_PAUSE;
    }
    List<VolumeReply.Store> storeRows = catalog.stores();
    if (!share.isFirst()) {
      conversion = new Conversion(catalog);
    } else if (directory != null && conversion.round(directory, storeRows)) {
      return Duration.ZERO;
    }
    // A volume goes with its store, whose keeper gives it new bases.
    List<VolumeReply.Volume> own =
        page.volumes().stream()
            .filter(volume ->
                share.includes(
                    volume.row().content().newest().store() != 0
                        ? volume.row().content().newest().store()
                        : volume.row().id()))
            .toList();
    census.update(
        own.stream()
            .filter(volume -> volume.row().state() == VolumeRow.State.LIVE)
            .map(
                volume -> new VolumeCensus.Listed(VolumeRef.of(volume.row()), volume.log(), volume))
            .toList());
    new Expiry(catalog).run(own);
    boolean busy = stores.round(page.volumes(), storeRows, share);
    busy |= cleanDetached();
    return busy
        ? BUSY_PAUSE
        : IDLE_PAUSE.plus(IDLE_PAUSE_PER_VOLUME.multipliedBy(page.volumes().size()));
  }

  /** Returns whether there is more to do soon. */
  private boolean cleanDetached() throws AshlarException {
    var inodes = census.entries().stream().map(e -> e.file.inode()).collect(Collectors.toSet());
    clean.keySet().retainAll(inodes);
    dueNs.keySet().retainAll(inodes);
    passes.keySet().retainAll(inodes);
    long now = world.nanoTime();
    List<VolumeCensus.Entry> candidates =
        census.entries().stream()
            .filter(entry -> entry.isAbandoned(now))
            .filter(entry -> dueIn(entry, now) <= 0)
            .sorted(Comparator.comparingLong(entry -> dueIn(entry, now)))
            .toList();
    degraded = !candidates.isEmpty() && catalog.redundancy.isDegraded();
    Deadline deadline = new Deadline(world, MAX_ROUND);
    boolean busy = false;
    for (VolumeCensus.Entry entry : candidates) {
      busy |= deadline.expired() || visit(entry);
    }
    return busy;
  }

  private long dueIn(VolumeCensus.Entry entry, long now) {
    Long due = dueNs.get(entry.file.inode());
    return due == null ? Long.MIN_VALUE : due - now;
  }

  /** Returns whether there is more to do soon. */
  private boolean visit(VolumeCensus.Entry entry) {
    long inode = entry.file.inode();
    DefragmentationPass pass =
        passes.computeIfAbsent(
            inode, _ -> new DefragmentationPass(world::nanoTime, catalog.defragmentation));
    boolean starts =
        entry.file.size() > 0
            && !entry.base.hasStore()
            && world.nanoTime() - entry.unleasedNs >= DefragmentationPass.QUIET_NS
            && pass.startIfDue(entry.file.size(), entry.sizeBytes);
    boolean searches = pass.isRunning() && !degraded && catalog.defragmentation.isAvailable();
    if (!starts && !searches && entry.garbageBytes < MIN_GARBAGE_BYTES) {
      return pass.isRunning() && !degraded;
    }
    entry.failure = null;
    try {
      if (starts) {
        SharedLog shared = new SharedLog(catalog, inode);
        shared.findClones(LogStatus.read(catalog, entry.name, inode), entry.file.size());
        entry.shared = shared.bounds(LogStatus.read(catalog, entry.name, inode), true);
      }
      Policy policy = Policy.parse(entry.file.policy());
      FreeSpace space = catalog.gauge.measure(policy);
      long freePercent = 100 * space.freeBytes() / Math.max(1, space.capacityBytes());
      Inputs inputs =
          new Inputs(entry.file.size(), entry.shared, Math.min(5, freePercent), degraded);
      if (!searches && inputs.equals(clean.get(inode))) {
        return pass.isRunning() && !degraded;
      }
      VolumeConfig config =
          VolumeConfig.standard(
              world,
              catalog.gauge.reserveBytes(policy),
              () -> DetachedVolumes.MEMORY_BYTES,
              () -> {});
      // While clients read it, a volume may keep as much garbage as an attached one. So it may
      // during a pass, which would rewrite most of the cleaner's copies.
      boolean unused =
          !pass.isRunning()
              && VolumeUsers.of(catalog, inode).clients().stream()
                  .allMatch(VolumeInfo.Client::readOnly);
      long beganNs = world.nanoTime();
      switch (findWork(entry, config, space, unused, pass)) {
        case CLEAN -> {
          slice(entry, config, space, unused, (volume, _) -> clean(volume));
          pass.noteCleaned(beganNs);
        }
        case DEFRAGMENT -> slice(entry, config, space, unused, pass::work);
        case NONE -> {
          if (unused || pass.isRunning()) {
            clean.put(inode, inputs);
          } else {
            dueNs.put(inode, world.nanoTime() + RETRY_NS);
            clean.remove(inode);
          }
          return pass.isRunning() && !degraded;
        }
      }
      dueNs.put(inode, world.nanoTime());
      return true;
    } catch (AshlarException | RuntimeException e) {
      LOG.debug("Cleaning volume {} stopped: {}", entry.name, e.getMessage());
      ErrorCode code = e instanceof AshlarException known ? known.code() : ErrorCode.INTERNAL;
      if (code != ErrorCode.LEASE_LOST) { // or a gateway cleans it now
        entry.fail(e);
      }
      // Data that is lost returns with its disks.
      boolean permanent = code == ErrorCode.TOO_LARGE || code == ErrorCode.INTERNAL;
      dueNs.put(inode, world.nanoTime() + (permanent ? VolumeCensus.ABANDONED_NS : RETRY_NS));
      return false;
    }
  }

  private enum Work {
    CLEAN,
    DEFRAGMENT,
    NONE
  }

  private interface Step {
    void run(Volume volume, Calls.Call<Boolean, AshlarException> proceed) throws AshlarException;
  }

  private Work findWork(
      VolumeCensus.Entry entry,
      VolumeConfig config,
      FreeSpace space,
      boolean unused,
      DefragmentationPass pass)
      throws AshlarException {
    try (PinnedLog log = catalog.pin(entry.name, entry.file.inode())) {
      Volume volume = Volume.openReadOnly(log, config, DetachedVolumes.MAX_REPLAY_BYTES);
      if (unused) {
        volume.markDetached();
      }
      volume.setFreeSpace(space);
      volume.setDegraded(degraded);
      volume.setClonedLogBytes(entry.shared.keptBytes());
      long shared = entry.shared.sharedBytes();
      if (log.size() != entry.file.size()) {
        return Work.NONE;
      }
      if (entry.garbageBytes >= MIN_GARBAGE_BYTES && volume.needsCleaning(shared)) {
        return Work.CLEAN;
      }
      return !degraded && pass.search(volume, shared) ? Work.DEFRAGMENT : Work.NONE;
    }
  }

  private void clean(Volume volume) throws AshlarException {
    Deadline deadline = new Deadline(world, SLICE);
    // Finish the current segment even after the deadline, or the next slice would restart it.
    boolean more = true;
    while (more && (!deadline.expired() || volume.isCopying())) {
      more = volume.clean(true);
    }
  }

  private void slice(
      VolumeCensus.Entry entry, VolumeConfig config, FreeSpace space, boolean unused, Step step)
      throws AshlarException {
    Optional<LeasedLog> lease = leases.tryClean(entry.name, entry.file.inode());
    if (lease.isEmpty()) {
      throw new AshlarException(ErrorCode.LEASE_LOST, "It has been attached");
    }
    try (LeasedLog log = lease.get()) {
      long before = log.size();
      if (before != entry.file.size()) { // its replay has not been tried within the memory limit
        throw new AshlarException(ErrorCode.RETRY, "It has been written");
      }
      Volume volume = Volume.open(log, config);
      if (unused) {
        volume.markDetached();
      }
      volume.setFreeSpace(space);
      volume.setDegraded(degraded);
      requireUndisturbed(entry, log);
      entry.shared.applyTo(volume);
      step.run(
          volume,
          () -> {
            requireUndisturbed(entry, log);
            return !catalog.redundancy.isDegraded();
          });
      volume.checkpoint();
      log.endChunk();
      if (log.size() == before) {
        throw new AshlarException(ErrorCode.DATA_LOST, "Its garbage is in unreadable segments");
      }
    }
  }

  private void requireUndisturbed(VolumeCensus.Entry entry, LeasedLog log) throws AshlarException {
    LogStatus status = LogStatus.read(catalog, entry.name, log.inode());
    log.confirmLease(status.leaseEpoch());
    SharedLog.Bounds shared = new SharedLog(catalog, log.inode()).bounds(status, false);
    if (!shared.equals(entry.shared)) {
      entry.shared = shared;
      throw new AshlarException(ErrorCode.LEASE_LOST, "Its snapshots or clones have changed");
    }
  }
}
