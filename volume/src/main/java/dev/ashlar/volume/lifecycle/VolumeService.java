package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.transfer.TreeRestore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.OutgrownPolicies;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.attachment.Attacher;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.UnfinishedLog;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeManagers;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.Salvage;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.LossFinder;
import dev.ashlar.volume.inspection.Inspector;
import dev.ashlar.volume.inspection.VolumeDetails;
import dev.ashlar.volume.inspection.VolumeDiff;
import dev.ashlar.volume.lease.ClientRegistry;
import dev.ashlar.volume.lease.ForcedDetach;
import dev.ashlar.volume.lease.LeaseAcquirer;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.lease.WriterRole;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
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
 * The operations on the volumes of a cluster. Each volume is one log file, whose lease admits one
 * writer. Snapshots and clones are logs too, which share their data through a store. Thread-safe.
 */
public final class VolumeService {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeService.class);

  private final Catalog catalog;
  private final AshlarFileSystem fs;
  private final World world;
  private final LeaseAcquirer leases;
  private final Attacher attacher;
  private final Renamer renamer;
  private final Duration ioTimeout;

  /** The manager of new volumes; empty for none. */
  private final String manager;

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
   * @param manager is {@linkplain VolumeManagers assigned} the new volumes and clones; may be empty
   */
  public VolumeService(
      AshlarFileSystem fs, World world, String process, Duration ioTimeout, String manager) {
    this.manager = manager;
    this.fs = fs;
    this.world = world;
    this.ioTimeout = ioTimeout;
    catalog = new Catalog(fs, world);
    leases = new LeaseAcquirer(catalog, WriterRole.of(process));
    attacher = new Attacher(leases, ioTimeout);
    renamer = new Renamer(catalog, leases);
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

  /** Like {@link #info}, but slower: also estimates what removing each snapshot would free. */
  public VolumeInfo infoWithSavings(VolumeRef name) throws AshlarException {
    return details(name).info();
  }

  /** Like {@link #infoWithSavings}, and also says which of the figures are estimates. */
  public VolumeDetails details(VolumeRef name) throws AshlarException {
    return new Inspector(catalog).details(name, true);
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
    create(name, policy, _ -> size);
  }

  /** Creates a volume that appears only once all of its content is durable. */
  public void create(VolumeRef name, String policy, Content content) throws IOException {
    name.requireVolume();
    requireSupport();
    catalog.requireAbsent(name);
    renamer.requireFinished(name);
    try (UnfinishedLog file = new UnfinishedLog(catalog, name)) {
      long inode = fs.mknod(file.directory, file.name, Catalog.FILE_MODE, policy).inode();
      if (!policy.isEmpty()) {
        fs.setxattr(inode, OutgrownPolicies.CHOSEN_XATTR, new byte[] {1}, false, false);
      }
      LeasedLog log = leases.acquireUnpublished(name, inode);
      try (AttachedVolume volume = attacher.attachEmpty(name, log)) {
        volume.resize(content.writeTo(volume));
      }
      publish(file, inode, name);
    }
  }

  private void publish(UnfinishedLog file, long inode, VolumeRef name) throws AshlarException {
    if (!manager.isEmpty()) {
      managers().assign(name, inode, manager);
    }
    renamer.requireFinished(name); // another volume may have come and gone during a long import
    file.publish(name);
  }

  public VolumeManagers managers() {
    return new VolumeManagers(catalog);
  }

  /** Attaches a volume for writing. Waits for the lease of a dead writer to expire. */
  public AttachedVolume attach(VolumeRef name, LongSupplier memoryBytes) throws AshlarException {
    name.requireVolume();
    var _ = catalog.get(name);
    catalog.roles(name).requireNoCopy();
    return attacher.attach(name, leases.acquireAfterWriter(name), memoryBytes);
  }

  /**
   * Fences the writer of a volume, alive or not, and disconnects the clients that may write. Writes
   * that were not durable are lost.
   */
  public void detachByForce(VolumeRef name) throws AshlarException {
    new ForcedDetach(catalog).run(name);
  }

  /** Like {@link #detachByForce(VolumeRef)}, but only the volume of this {@link #identity}. */
  public void detachByForce(VolumeRef name, long identity) throws AshlarException {
    catalog.guard(name, identity).run(() -> new ForcedDetach(catalog).run(name));
  }

  /**
   * Like {@link #detachByForce(VolumeRef)}, and removes a symbolic link that stands for the
   * writer's right to the volume. That is one change, which fails with CONFLICT unless the link
   * still has this inode.
   */
  public void detachByForce(VolumeRef name, long directory, String link, long linkInode)
      throws AshlarException {
    new ForcedDetach(catalog).run(name, new Command.Unlink(directory, link), linkInode);
  }

  /** Whether a process writes a volume, or has a client that may. This asks only the masters. */
  public boolean hasWriter(VolumeRef name) throws AshlarException {
    long inode = identity(name);
    return catalog.writer(inode).isPresent()
        || new ClientRegistry(catalog).writableClient(inode).isPresent();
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
      catalog.removeAttribute(inode, Catalog.GROW_TO);
      try (AttachedVolume volume =
          attacher.attach(name, leases.acquireUnused(name, inode, LeaseAcquirer.DETACH_WAIT))) {
        volume.resize(size);
      }
    }
  }

  private void grow(VolumeRef name, long inode, long size) throws AshlarException {
    Deadline deadline = new Deadline(world, LeaseAcquirer.TAKEOVER_WAIT);
    catalog.setAttribute(inode, Catalog.GROW_TO, Long.toString(size));
    try {
      do {
        applyGrowth(name, inode);
        long reached = info(name).sizeBytes();
        var _ = catalog.requireSame(name, inode);
        if (reached >= size) {
          return;
        }
      } while (deadline.pause());
      throw leases.inUseError(name);
    } catch (AshlarException e) {
      catalog.removeAttribute(inode, Catalog.GROW_TO);
      throw e;
    }
  }

  /**
   * Applies a resize request by attaching the volume. If a client is connected, it attaches as the
   * cleaner, so that the client does not mistake it for another writer.
   */
  private void applyGrowth(VolumeRef name, long inode) throws AshlarException {
    Attacher own =
        new ClientRegistry(catalog).writableClient(inode).isPresent()
            ? attacher.as(WriterRole.CLEANER)
            : attacher;
    Optional<LeasedLog> log = own.leases().tryAcquire(name, inode);
    if (log.isPresent()) {
      // If the client's gateway takes over, it applies the request.
      Calls.attempt(() -> own.attach(name, log.get()).close(), ErrorCode.LEASE_LOST);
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
      new Remover(catalog, leases).removeSnapshot(name, identity);
    } else {
      new Remover(catalog, leases).removeVolume(name, identity, false);
    }
  }

  /** Removes a detached volume and its snapshots, or nothing if one is locked, held or in use. */
  public void removeWithSnapshots(VolumeRef name) throws AshlarException {
    removeWithSnapshots(name, identity(name));
  }

  /** The same, but fails with CONFLICT unless the name still has this {@link #identity}. */
  public void removeWithSnapshots(VolumeRef name, long identity) throws AshlarException {
    new Remover(catalog, leases).removeVolume(name, identity, true);
  }

  /** Removes a read-only copy, if it exists, but neither its snapshots nor its role. */
  public void removeCopy(VolumeRef name) throws AshlarException {
    new Remover(catalog, leases).removeCopy(name);
  }

  /** Removes volumes so that they can be brought back. */
  public KeptVolumes kept() {
    return new KeptVolumes(catalog, leases);
  }

  /** The snapshot that the volume with this {@link #identity} was cloned from, if it is a clone. */
  public Optional<VolumeRef> origin(long identity) throws AshlarException {
    return catalog.attribute(identity, Catalog.ORIGIN).flatMap(VolumeRef::tryParse);
  }

  /** Renames a detached volume and its snapshots. After an interruption, repeat the call. */
  public void rename(VolumeRef from, VolumeRef to) throws AshlarException {
    renamer.rename(from, to);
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
    name.requireVolume();
    catalog.requireAbsent(name);
    renamer.requireFinished(name);
    long source = identity(snapshot);
    catalog.awaitAbsorbed(snapshot);
    try (UnfinishedLog file = new UnfinishedLog(catalog, name)) {
      // Another volume that got the name would be able to read the links to the store.
      long inode =
          catalog
              .guard(name, 0)
              .call(() -> new LogDerivation(catalog).derive(snapshot, source, name, file));
      catalog.setAttribute(inode, Catalog.ORIGIN, snapshot.toString());
      publish(file, inode, name);
    }
  }

  /**
   * Atomically returns a detached volume to a snapshot, also if its file was deleted or replaced.
   * All snapshots are kept.
   */
  public void rollback(VolumeRef snapshot) throws AshlarException {
    snapshot.requireSnapshot();
    var _ = new Rollback(catalog, leases, renamer).run(snapshot, Optional::empty);
  }

  /**
   * Like {@link #rollback}, but keeps the present state in a snapshot, which it returns. That is
   * removed after three days, when the cluster is 95 % full, or with the volume. Fails, and changes
   * nothing, if the state cannot be kept. The result is empty if the volume's file was deleted.
   */
  public Optional<VolumeRef> rollbackWithSafety(VolumeRef snapshot) throws AshlarException {
    snapshot.requireSnapshot();
    return new Rollback(catalog, leases, renamer)
        .run(
            snapshot,
            () -> Optional.of(new SafetySnapshots(catalog).take(snapshot.withoutSnapshot())));
  }

  /** Like {@link #rollback}, but keeps the present state in a new snapshot, which it returns. */
  public Optional<VolumeRef> restore(VolumeRef snapshot) throws AshlarException {
    snapshot.requireSnapshot();
    List<String> taken = names().stream().map(VolumeRef::snapshot).toList();
    VolumeRef safety =
        new VolumeRef(
            snapshot.volume(),
            SnapshotNames.unused(TreeRestore.SAFETY_PREFIX, catalog.world.wallMs(), taken));
    return new Rollback(catalog, leases, renamer)
        .run(
            snapshot,
            () -> {
              snapshot(safety);
              return Optional.of(safety);
            });
  }

  /** Gives up the lost part of a volume's journal, if there is one, and describes the outcome. */
  public Optional<String> salvageJournal(VolumeRef name) throws AshlarException {
    return salvageJournal(name, identity(name));
  }

  /** The same for the volume with this {@link #identity}. */
  public Optional<String> salvageJournal(VolumeRef name, long identity) throws AshlarException {
    return new Salvager(catalog, leases).salvageJournal(name, identity);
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
    return new Salvager(catalog, leases).salvage(name, identity, keepLaterWrites, progress);
  }

  /** The path of the volume in a locked snapshot of a directory that has the same name, if any. */
  public Optional<String> lockedNamesake(VolumeRef snapshot) throws AshlarException {
    return catalog.hiddenBy(snapshot);
  }
}
