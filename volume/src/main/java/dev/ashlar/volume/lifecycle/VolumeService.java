package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeRefusals;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.attachment.Attacher;
import dev.ashlar.volume.attachment.Leases;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.Salvage;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.LossFinder;
import dev.ashlar.volume.inspection.FamilySpace;
import dev.ashlar.volume.inspection.Inspector;
import dev.ashlar.volume.inspection.VolumeDetails;
import dev.ashlar.volume.inspection.VolumeDiff;
import dev.ashlar.volume.inspection.VolumeUsers;
import dev.ashlar.volume.lease.Holder;
import dev.ashlar.volume.lease.LeaseSource;
import dev.ashlar.volume.lease.LeasedLog;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The operations on the volumes of a cluster. Each volume has a row and a log, whose lease admits
 * one writer. Snapshots and clones are logs too, which share their data through a store.
 * Thread-safe.
 */
public final class VolumeService {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeService.class);

  private final Catalog catalog;
  private final AshlarFileSystem fs;
  private final World world;
  private final Leases leases;
  private final Attacher attacher;
  private final Drafts drafts;
  private final Duration ioTimeout;

  /** The initial content of a volume. */
  @FunctionalInterface
  public interface Content {
    /** Writes to an empty device of the largest size, and returns the size of the volume. */
    long writeTo(BlockDevice device) throws IOException;
  }

  /**
   * @param process describes this process to others while it writes a volume
   * @param ioTimeout how long I/O waits for unavailable servers before it fails
   */
  public VolumeService(AshlarFileSystem fs, World world, String process, Duration ioTimeout) {
    this(fs, world, process, ioTimeout, "");
  }

  /**
   * @param manager is {@linkplain VolumeSettings#assign assigned} the new volumes and clones; may
   *     be empty
   */
  public VolumeService(
      AshlarFileSystem fs, World world, String process, Duration ioTimeout, String manager) {

    this.fs = fs;
    this.world = world;
    this.ioTimeout = ioTimeout;
    catalog = new Catalog(fs, world);
    leases = new Leases(new Holder(catalog, process));
    attacher = new Attacher(leases, ioTimeout);
    drafts = new Drafts(leases, manager);
  }

  /** Fails if the cluster cannot be reached, or is too old. */
  public void requireSupport() throws AshlarException {
    var _ = fs.featureLevel();
  }

  /** All volumes and snapshots. */
  public List<VolumeRef> names() throws AshlarException {
    return names("");
  }

  /** The volumes and snapshots whose names begin with a prefix. */
  public List<VolumeRef> names(String prefix) throws AshlarException {
    // A listing starts after its prefix, which may itself be a name.
    return catalog.entries(prefix.substring(0, Math.max(0, prefix.length() - 1))).stream()
        .filter(entry -> entry.name().startsWith(prefix))
        .flatMap(entry -> VolumeRef.tryParse(entry.name()).stream())
        .toList();
  }

  /** A number that changes when the name is reused or the volume is rolled back. */
  public long identity(VolumeRef name) throws AshlarException {
    return catalog.get(name).inode();
  }

  public VolumeInfo info(VolumeRef name) throws AshlarException {
    return new Inspector(catalog).details(name, false).info();
  }

  /** See {@link Inspector#outline}. */
  public Optional<VolumeInfo> outline(VolumeRef name, String damage) throws AshlarException {
    return new Inspector(catalog).outline(name, damage);
  }

  /** Like {@link #info}, but slower: also estimates what removing each snapshot would free. */
  public VolumeInfo infoWithSavings(VolumeRef name) throws AshlarException {
    return details(name).info();
  }

  /** Like {@link #infoWithSavings}, and also says which of the figures are estimates. */
  public VolumeDetails details(VolumeRef name) throws AshlarException {
    return new Inspector(catalog).details(name, true);
  }

  /** See {@link FamilySpace#read}. Empty if these credentials cannot see the other volumes. */
  public Optional<Map<String, FamilySpace.Share>> shares() throws AshlarException {
    return Optional.ofNullable(Calls.orNull(() -> FamilySpace.read(catalog), ErrorCode.PERMISSION));
  }

  /**
   * Determines which parts of a volume or snapshot become unreadable if the given chunks are lost.
   */
  public Salvage.Report locateLoss(VolumeRef name, LongPredicate lostChunks)
      throws AshlarException {
    return locateLoss(name, LossFinder.ofWholeChunks(catalog.fs, lostChunks), _ -> {});
  }

  /**
   * The same for lost parts of chunks.
   *
   * @param pieces receives the lost bytes that the volume shows, with their offsets in it
   */
  public Salvage.Report locateLoss(VolumeRef name, LossFinder losses, Consumer<LostPiece> pieces)
      throws AshlarException {
    return new Inspector(catalog).loss(name, losses, pieces);
  }

  /**
   * Creates an empty volume.
   *
   * @param policy empty for the default policy
   */
  public void create(VolumeRef name, long size, String policy) throws IOException {
    Volume.checkSize(size);
    name.requireVolume();
    if (catalog.hasRows()) {
      var _ = catalog.change(new VolumeCommand.CreateVolume(drafts.spec(name, policy), size));
    } else {
      create(name, policy, _ -> size);
    }
  }

  /** Creates a volume that appears only once all of its content is durable. */
  public void create(VolumeRef name, String policy, Content content) throws IOException {
    name.requireVolume();
    catalog.requireAbsent(name);
    try (Drafts.Scope scope = new Drafts.Scope(drafts.blank(drafts.spec(name, policy), false))) {
      try (AttachedVolume volume =
          attacher.attachEmpty(name, leases.acquire(name, scope.draft()))) {
        volume.resize(content.writeTo(volume));
      }
      scope.draft().publish(null, null, null);
    }
  }

  public VolumeSettings settings() {
    return new VolumeSettings(leases);
  }

  public Fences fences() {
    return new Fences(catalog);
  }

  public Drafts drafts() {
    return drafts;
  }

  /** Attaches a volume for writing. Waits for the lease of a dead writer to expire. */
  public AttachedVolume attach(VolumeRef name, LongSupplier memoryBytes) throws AshlarException {
    name.requireVolume();
    var _ = catalog.get(name);
    catalog.roles(name).requireNoCopy();
    return attacher.attach(name, leases.acquireAfterWriter(name), memoryBytes);
  }

  /** See {@link Fences#detach}. */
  public void detachByForce(VolumeRef name) throws AshlarException {
    var _ = fences().detach(name, identity(name));
  }

  /** Whether a process writes a volume, or has a client that may. This asks only the masters. */
  public boolean hasWriter(VolumeRef name) throws AshlarException {
    VolumeUsers users = VolumeUsers.of(catalog, identity(name));
    return users.writer() != null
        || users.clients().stream().anyMatch(client -> !client.readOnly());
  }

  /** When each snapshot of a volume was taken, by its short name. This asks only the masters. */
  public Map<String, Instant> snapshotTimes(VolumeRef name) throws AshlarException {
    return new Inspector(catalog).snapshotTimes(name);
  }

  public Attacher attacher() {
    return attacher;
  }

  /**
   * Attaches a snapshot, or a volume as of its last commit. Later writes are not visible. After a
   * loss this is the newest consistent state; see {@link AttachedVolume#damage}.
   */
  public AttachedVolume attachReadOnly(VolumeRef name, LongSupplier memoryBytes)
      throws AshlarException {
    AttachedVolume volume = attachReadOnly(name, memoryBytes, false);
    volume.damage().ifPresent(d -> LOG.warn("{} is damaged. {}", name.title(), d.describe()));
    return volume;
  }

  /**
   * The same, but it is left to the caller to report {@link AttachedVolume#damage}.
   *
   * @param keepLaterWrites also show writes that followed lost ones, at the cost of consistency
   */
  public AttachedVolume attachReadOnly(
      VolumeRef name, LongSupplier memoryBytes, boolean keepLaterWrites) throws AshlarException {
    VolumeConfig config = VolumeConfig.standard(world, 0, memoryBytes, () -> {});
    return catalog.open(
        name,
        log ->
            new AttachedVolume(
                Volume.openWithFallback(log, config, keepLaterWrites),
                world,
                ioTimeout,
                log::close,
                null));
  }

  /** Changes the size. An attached volume can only grow, and its gateway does that on request. */
  public void resize(VolumeRef name, long size, boolean allowShrinking) throws AshlarException {
    name.requireVolume();
    Volume.checkSize(size);
    long inode = identity(name);
    VolumeInfo info = info(name);
    var _ = catalog.requireSame(name, inode);
    if (info.damage() != null) {
      throw new AshlarException(
          ErrorCode.DATA_LOST, name.title() + " is damaged. " + info.damage());
    }
    long current = info.sizeBytes();
    if (size != current) {
      catalog.roles(name).requireNoCopy();
    }
    if (size > current) {
      grow(name, inode, size);
    } else if (size < current) {
      if (!allowShrinking) {
        throw new AshlarException(
            ErrorCode.INVALID,
            "Shrinking volume "
                + name
                + " from "
                + current
                + " to "
                + size
                + " bytes destroys the data at its end;"
                + " shrink its file system first, then add --force");
      }
      settings().requestSize(name, inode, 0);
      try (AttachedVolume volume =
          attacher.attach(name, leases.acquireUnused(name, inode, LeaseSource.DETACH_WAIT))) {
        volume.resize(size);
      }
    }
  }

  private void grow(VolumeRef name, long inode, long size) throws AshlarException {
    Deadline deadline = new Deadline(world, LeaseSource.TAKEOVER_WAIT);
    settings().requestSize(name, inode, size);
    try {
      do {
        // This changes no block, so it fences no client. If a gateway has the lease or takes it,
        // that applies the request.
        Optional<LeasedLog> log = leases.tryClean(name, inode);
        if (log.isPresent()) {
          Calls.attempt(() -> attacher.attach(name, log.get()).close(), ErrorCode.LEASE_LOST);
        }
        long reached = info(name).sizeBytes();
        var _ = catalog.requireSame(name, inode);
        if (reached >= size) {
          return;
        }
      } while (deadline.pause());
      throw new AshlarException(
          ErrorCode.LEASE_LOST,
          VolumeRefusals.inUse(
              name.volume(),
              Objects.requireNonNullElse(VolumeUsers.of(catalog, inode).writer(), "another process")
                  + ", which has not grown it",
              false));
    } catch (AshlarException e) {
      Calls.attempt(
          () -> settings().requestSize(name, inode, 0), ErrorCode.CONFLICT, ErrorCode.NOT_FOUND);
      throw e;
    }
  }

  /**
   * Removes a snapshot, or a detached volume that has no snapshots, for good. Clones are not
   * affected. {@link KeptVolumes#remove} can be undone.
   */
  public void remove(VolumeRef name) throws AshlarException {
    remove(name, identity(name));
  }

  /** The same, but fails with CONFLICT unless the name still has this {@link #identity}. */
  public void remove(VolumeRef name, long identity) throws AshlarException {
    if (name.isSnapshot()) {
      new Remover(leases).removeSnapshot(name, identity);
    } else {
      var _ = new Remover(leases).remove(name, identity, VolumeCommand.Disposal.DELETE, false);
    }
  }

  /** Removes a detached volume and its snapshots, or nothing if one is locked, held or in use. */
  public void removeWithSnapshots(VolumeRef name) throws AshlarException {
    removeWithSnapshots(name, identity(name));
  }

  /** The same, but fails with CONFLICT unless the name still has this {@link #identity}. */
  public void removeWithSnapshots(VolumeRef name, long identity) throws AshlarException {
    var _ = new Remover(leases).remove(name, identity, VolumeCommand.Disposal.DELETE, true);
  }

  /** Removes a read-only copy, if it exists, with its last round and its role. */
  public void removeCopy(VolumeRef name) throws AshlarException {
    Attr log = catalog.find(name).orElse(null);
    if (log != null) {
      var _ =
          new Remover(leases).remove(name, log.inode(), VolumeCommand.Disposal.DELETE_COPY, true);
    }
  }

  /** Removes volumes so that they can be brought back. */
  public KeptVolumes kept() {
    return new KeptVolumes(leases);
  }

  /** The snapshot that the volume with this {@link #identity} was cloned from, if it is a clone. */
  public Optional<VolumeRef> origin(VolumeRef name, long identity) throws AshlarException {
    return Optional.ofNullable(catalog.describe(name, identity).origin())
        .map(origin -> new VolumeRef(origin.volumeName(), origin.snapshot()));
  }

  /** Renames an unused volume and its snapshots. */
  public void rename(VolumeRef from, VolumeRef to) throws AshlarException {
    new Remover(leases).rename(from, to);
  }

  /** Takes a crash-consistent snapshot that contains every write flushed before this call. */
  public void snapshot(VolumeRef snapshot) throws AshlarException {
    var _ = new SnapshotTaker(catalog).take(List.of(snapshot));
  }

  /**
   * Takes a snapshot and then {@linkplain #lock locks} it.
   *
   * @param lock zero for none
   */
  public void snapshot(VolumeRef snapshot, Duration lock) throws AshlarException {
    snapshot(List.of(snapshot), lock);
  }

  /**
   * Takes snapshots of up to 64 volumes at one moment, as a power cut would leave them, and then
   * locks them.
   *
   * @param lock zero for none
   */
  public void snapshot(List<VolumeRef> snapshots, Duration lock) throws AshlarException {
    new SnapshotTaker(catalog).take(snapshots, lock);
  }

  /** See {@link Snapshots#lock}. */
  public void lock(VolumeRef snapshot, Duration term) throws AshlarException {
    fs.snapshots().lock(catalog.directoryOf(snapshot), snapshot.toString(), term);
  }

  /** See {@link Snapshots#hold}. */
  public void hold(VolumeRef snapshot, String holder, String note) throws AshlarException {
    hold(snapshot, holder, note, null);
  }

  /** Like the other {@code hold}, with the state of the replication job whose last round it is. */
  public void hold(VolumeRef snapshot, String holder, String note, @Nullable JobNote job)
      throws AshlarException {
    fs.snapshots().hold(catalog.directoryOf(snapshot), snapshot.toString(), holder, note, job);
  }

  /** See {@link Snapshots#release}. */
  public boolean release(VolumeRef snapshot, String holder) throws AshlarException {
    snapshot.requireSnapshot();
    return catalog.find(snapshot).isPresent()
        && fs.snapshots().release(catalog.directory(), snapshot.toString(), holder);
  }

  /** See {@link Snapshots#holdWhileOpen}. */
  public Snapshots.Hold holdWhileOpen(VolumeRef snapshot) throws AshlarException {
    snapshot.requireSnapshot();
    return catalog.holdWhileOpen(snapshot);
  }

  /** The locks and holds of the snapshots of all volumes. */
  public Map<VolumeRef, TreeReply.Protection> protections() throws AshlarException {
    return catalog.protections("");
  }

  /** The locks and holds of a volume's snapshots, by the names after the {@code @}. */
  public Map<String, TreeReply.Protection> protections(VolumeRef volume) throws AshlarException {
    Map<String, TreeReply.Protection> own = new TreeMap<>();
    catalog
        .protections(volume.volume() + "@")
        .forEach((snapshot, protection) -> own.put(snapshot.snapshot(), protection));
    return own;
  }

  /**
   * Lets the cluster take and remove snapshots of a volume.
   *
   * @param every zero ends the schedule
   */
  public void schedule(VolumeRef name, Duration every, int keep) throws AshlarException {
    name.requireVolume();
    if (!every.isZero()) {
      var _ = catalog.get(name);
    }
    fs.snapshots()
        .schedule(
            new TreeCommand.SetSchedule(
                catalog.directory(), name.volume(), every.toMillis(), keep));
  }

  /**
   * Compares two snapshots, or volumes as of their last commits.
   *
   * @param before null stands for an empty volume
   */
  public VolumeDiff diff(@Nullable VolumeRef before, VolumeRef after) throws AshlarException {
    return new VolumeDiff(catalog, ioTimeout, before, after);
  }

  /** Creates a writable volume that shares the data of a snapshot. */
  public void cloneSnapshot(VolumeRef snapshot, VolumeRef name) throws AshlarException {
    snapshot.requireSnapshot();
    cloneSnapshot(snapshot, identity(snapshot), name);
  }

  /**
   * The same for the snapshot with this {@link #identity}, which may be that of a directory that
   * another of its name hides.
   */
  public void cloneSnapshot(VolumeRef snapshot, long identity, VolumeRef name)
      throws AshlarException {
    name.requireVolume();
    new Cloner(drafts).run(snapshot, identity, name);
  }

  /**
   * Atomically returns a detached volume to a snapshot, also if its file was deleted or replaced.
   * All snapshots are kept.
   */
  public void rollback(VolumeRef snapshot) throws AshlarException {
    var _ = new Rollback(drafts).run(snapshot, Rollback.Present.DISCARD);
  }

  /**
   * Like {@link #rollback}, but keeps the present state in a snapshot, which it returns. That is
   * removed after three days, when the cluster is 95 % full, or with the volume. Fails, and changes
   * nothing, if the state cannot be kept. The result is empty if the volume's file was deleted.
   */
  public Optional<VolumeRef> rollbackWithSafety(VolumeRef snapshot) throws AshlarException {
    return new Rollback(drafts).run(snapshot, Rollback.Present.KEEP_BRIEFLY);
  }

  /** Like {@link #rollback}, but keeps the present state in a new snapshot, which it returns. */
  public Optional<VolumeRef> restore(VolumeRef snapshot) throws AshlarException {
    return new Rollback(drafts).run(snapshot, Rollback.Present.KEEP);
  }

  /** Gives up the lost part of a volume's journal, if there is one, and describes the outcome. */
  public Optional<String> salvageJournal(VolumeRef name) throws AshlarException {
    return salvageJournal(name, identity(name));
  }

  /** The same for the volume with this {@link #identity}. */
  public Optional<String> salvageJournal(VolumeRef name, long identity) throws AshlarException {
    return new Salvager(catalog, drafts).salvageJournal(name, identity);
  }

  /**
   * Atomically replaces a detached volume by its surviving data. Lost blocks become zeros.
   *
   * @param keepLaterWrites also keep writes that followed lost ones, at the cost of consistency
   * @param progress receives the bytes read, which are all of the log and of its base
   * @return empty if nothing is lost, in which case nothing was changed
   */
  public Optional<Salvage.Report> salvage(
      VolumeRef name, boolean keepLaterWrites, LongConsumer progress) throws AshlarException {
    return salvage(name, identity(name), keepLaterWrites, progress);
  }

  /** The same, but fails with CONFLICT unless the name still has this {@link #identity}. */
  public Optional<Salvage.Report> salvage(
      VolumeRef name, long identity, boolean keepLaterWrites, LongConsumer progress)
      throws AshlarException {
    return new Salvager(catalog, drafts).salvage(name, identity, keepLaterWrites, progress);
  }

  /** The path of the volume in a locked snapshot of a directory that has the same name, if any. */
  public Optional<String> lockedNamesake(VolumeRef snapshot) throws AshlarException {
    return catalog.hiddenBy(snapshot);
  }
}
