package dev.ashlar.volume.internal.keeper;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.VolumeFiles;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.internal.Deadline;
import dev.ashlar.volume.engine.FreeSpace;
import dev.ashlar.volume.internal.files.BaseNotice;
import dev.ashlar.volume.internal.files.PinnedStore;
import dev.ashlar.volume.internal.files.StoreName;
import dev.ashlar.volume.internal.files.VolumeDirectory;
import dev.ashlar.volume.internal.store.Store;
import dev.ashlar.volume.internal.store.StoreRoot;
import dev.ashlar.volume.internal.store.SweepPolicy;
import dev.ashlar.volume.log.Blocks;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The work on one store, which serves a volume with its snapshots and clones. Each round derives
 * what to do from the files, so nothing is lost with this object. For one thread.
 */
final class Family {

  /** The errors for which a log is to blame, so that the others need not wait for it. */
  private static final Set<ErrorCode> BAD_LOG =
      Set.of(
          ErrorCode.CORRUPT,
          ErrorCode.DATA_LOST,
          ErrorCode.INVALID,
          ErrorCode.TOO_LARGE,
          ErrorCode.UNSUPPORTED_VERSION,
          ErrorCode.VERSION_GONE);

  private static final Duration TURN = Duration.ofSeconds(1);
  private static final long STALE_LEASE_NS = Duration.ofSeconds(10).toNanos();

  private final long id;
  private final Inventory inventory;
  private final StoreKeeper.Cluster cluster;
  private final Sweeper sweeper;
  private final PendingDeletions deletions;
  private final LossRepair losses;
  private final Map<Inventory.Log, Head> heads = new LinkedHashMap<>();
  private StoreRoot root = new StoreRoot();
  private long rootVersion = -1;
  private @Nullable OpenStore open;
  private @Nullable LogImport running;
  private @Nullable Long refusedSinceNs;

  /** Whether this round has changed the directory, so that its listing is out of date. */
  private boolean listingIsStale;

  Family(long id, Inventory inventory, StoreKeeper.Cluster cluster, PendingDeletions deletions) {
    this.deletions = deletions;
    this.id = id;
    this.inventory = inventory;
    this.cluster = cluster;
    sweeper = new Sweeper(inventory.directory().world()::nanoTime, deletions);
    losses = new LossRepair(id, inventory, sweeper);
  }

  /** What the writers of the volumes are told now. */
  BaseNotice.Pressure currentPressure() throws AshlarException {
    return heads.isEmpty() || inventory.links(id).isEmpty() ? BaseNotice.Pressure.NONE : pressure();
  }

  long storedBytes() {
    return root.storedBytes();
  }

  boolean isSweeping() {
    return sweeper.isRunning();
  }

  /** The data of the base of a volume, as of the last round. */
  long mappedBytes(Inventory.Log volume) {
    return root.state(volume.base().epoch()).mappedBlocks() * BLOCK_BYTES;
  }

  /**
   * Works for a few seconds at most, and returns whether there is more to do soon.
   *
   * @param maySweep whether the process has the memory to keep one more store open
   */
  boolean round(boolean maySweep) throws AshlarException {
    listingIsStale = false;
    Needs needs = survey();
    SweepPolicy.Conditions conditions = conditions();
    if (running == null && !tidy()) {
      return true;
    }
    if (inventory.logs().stream().noneMatch(needs::covers)) {
      return listingIsStale;
    }
    if (running == null && losses.run(needs, cluster.lostChunks())) {
      return true;
    }
    World world = inventory.directory().world();
    long beganNs = world.nanoTime();
    boolean more = absorb(conditions, new Deadline(world, TURN));
    // Absorbing makes the garbage, so it must not take the time that removes it.
    Deadline deadline = new Deadline(world, TURN.plusNanos(2 * (world.nanoTime() - beganNs)));
    if (running == null && (sweeper.isRunning() || (maySweep && sweeper.mayHaveWork(conditions)))) {
      open()
          .store
          .setCurrent(
              heads.keySet().stream().map(log -> log.base().epoch()).collect(Collectors.toSet()));
      more |= sweep(conditions, deadline);
    }
    setPressure(pressure());
    more |= heads.values().stream().anyMatch(Head::isAwaited);
    if (running == null && !sweeper.isRunning()) {
      close();
      new StorePolicies(inventory, id).follow();
    }
    return more || listingIsStale;
  }

  /** Returns whether the sweep has more to do. */
  private boolean sweep(SweepPolicy.Conditions conditions, Deadline deadline)
      throws AshlarException {
    try {
      boolean proceed;
      do {
        proceed = losses.sweep(() -> sweeper.step(open(), conditions));
      } while (proceed && !deadline.expired());
      return proceed || sweeper.isRunning();
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.DATA_LOST) {
        setPressure(BaseNotice.Pressure.NONE); // writers must not wait for a sweep that cannot end
      }
      throw e;
    }
  }

  private void setPressure(BaseNotice.Pressure pressure) throws AshlarException {
    for (Head head : heads.values()) {
      Calls.unlessMissing(head.log.file.inode(), () -> head.setPressure(pressure));
    }
  }

  /** Reads the root and the bases, and lets the volumes catch up with their notices. */
  private Needs survey() throws AshlarException {
    List<VolumeDirectory.Link> links = inventory.links(id);
    requireShared(links);
    if (open != null
        && running == null
        && !open.files.hasFiles(
            inodes(links, StoreName.Kind.INDEX), inodes(links, StoreName.Kind.DATA))) {
      close();
    }
    long version =
        links.stream()
            .filter(link -> link.name().kind() == StoreName.Kind.INDEX)
            .mapToLong(link -> link.file().version())
            .max()
            .orElse(-1);
    if (open != null) {
      open.update(links);
    } else if (version != rootVersion || version < 0) {
      StoreRoot read = version < 0 ? null : readRoot(links);
      root = read == null ? new StoreRoot() : read;
      version = read == null ? -1 : version;
    }
    rootVersion = version;
    Needs needs = new Needs(inventory, id, root);
    Set<Inventory.Log> present = new HashSet<>();
    for (String volume : needs.members()) {
      inventory.readBases(inventory.logsOf(volume));
      Inventory.Log log = inventory.head(volume);
      if (log != null && needs.covers(log) && inventory.storesOf(volume).contains(id)) {
        present.add(log);
        Calls.unlessMissing(log.file.inode(), () -> follow(log));
      }
    }
    heads.keySet().retainAll(present);
    return needs;
  }

  /** Volumes with copies of one store would each need their own changes of it. */
  private static void requireShared(List<VolumeDirectory.Link> links) throws AshlarException {
    Map<StoreName, VolumeDirectory.Link> files = new HashMap<>();
    for (VolumeDirectory.Link link : links) {
      VolumeDirectory.Link other = files.putIfAbsent(link.name().of("", 0), link);
      if (other != null && other.file().inode() != link.file().inode()) {
        throw new AshlarException(
            ErrorCode.INVALID,
            "%s and %s must be hard links of one file; copy %s again with 'ashlar cp -r', or with a tool that keeps hard links"
                .formatted(other.name(), link.name(), VolumeFiles.DIRECTORY));
      }
    }
  }

  /** Returns null if the root is lost and no log needs the store, which can then be removed. */
  private @Nullable StoreRoot readRoot(List<VolumeDirectory.Link> links) throws AshlarException {
    try {
      return PinnedStore.readRoot(inventory.directory(), distinct(links));
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.DATA_LOST) {
        inventory.readBases(inventory.logs());
        if (new Needs(inventory, id, root).unneededLinks().size() == links.size()) {
          return null;
        }
      }
      throw e;
    }
  }

  private static Set<Long> inodes(List<VolumeDirectory.Link> links, StoreName.Kind kind) {
    return links.stream()
        .filter(link -> link.name().kind() == kind)
        .map(link -> link.file().inode())
        .collect(Collectors.toSet());
  }

  private static List<VolumeDirectory.Link> distinct(List<VolumeDirectory.Link> links) {
    Set<Long> seen = new HashSet<>();
    return links.stream().filter(link -> seen.add(link.file().inode())).toList();
  }

  private void follow(Inventory.Log log) throws AshlarException {
    Head head = heads.get(log);
    if (head == null) {
      head = new Head(inventory, log);
      heads.put(log, head);
    }
    if (inventory.logsOf(log.volume).stream().anyMatch(Inventory.Log::isUnabsorbedSnapshot)) {
      head.prepare(id);
    }
    try {
      head.follow(cluster, root);
    } catch (AshlarException e) {
      if (!BAD_LOG.contains(e.code())) {
        throw e;
      }
      if (e.code() != ErrorCode.DATA_LOST) { // health reports that, with its remedy
        inventory.fail(log, e);
      }
    }
  }

  private Policy policy() {
    return Policy.parse(inventory.links(id).getFirst().file().policy());
  }

  private SweepPolicy.Conditions conditions() throws AshlarException {
    Policy policy = policy();
    FreeSpace space = cluster.space(policy);
    return new SweepPolicy.Conditions(
        (double) (space.freeBytes() + deletions.bytes()) / Math.max(1, space.capacityBytes()),
        space.freeWithReserveBytes(),
        Blocks.segmentFill(Store.SEGMENT_BLOCKS, cluster.reserveBytes(policy)),
        cluster.isDegraded(),
        heads.values().stream().allMatch(Head::isIdle));
  }

  private OpenStore open() throws AshlarException {
    if (open == null) {
      try {
        open = new OpenStore(inventory.directory(), id, inventory.links(id));
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.LEASE_LOST) {
          breakStaleLeases();
        }
        throw e;
      }
      refusedSinceNs = null;
      root = open.store.root();
    }
    return open;
  }

  /** A process that no longer runs this job keeps the leases of the sweeps that it had begun. */
  @SuppressWarnings("deprecation")
  private void breakStaleLeases() throws AshlarException {
    long now = inventory.directory().world().nanoTime();
    refusedSinceNs = refusedSinceNs == null ? now : refusedSinceNs;
    if (now - refusedSinceNs >= STALE_LEASE_NS) {
      for (VolumeDirectory.Link link : distinct(inventory.links(id)).reversed()) {
        if (link.name().isLinked()) {
          inventory.directory().fs().breakLease(link.file().inode());
        }
      }
    }
  }

  /**
   * Gives up the frozen logs, epochs, lanes and links that are no longer needed. Returns false if
   * the round cannot go on with its listing.
   */
  private boolean tidy() throws AshlarException {
    if (garbage().isEmpty()) {
      return true;
    }
    // The lease of the index keeps a second job, whose files would look like garbage, away.
    Store store = rootVersion < 0 ? null : open().store;
    boolean confirmed = inventory.confirm(id);
    if (inventory.links(id).isEmpty()) {
      close();
      return false;
    }
    if (!confirmed) {
      if (open != null) {
        open.update(inventory.links(id));
      }
      listingIsStale = true;
      return true;
    }
    Needs.Garbage garbage = garbage();
    boolean removesLinks = garbage.files().stream().anyMatch(StoreName::isLinked);
    if (store != null
        && (removesLinks || !garbage.epochs().isEmpty() || !garbage.logs().isEmpty())) {
      garbage.logs().forEach(store::removeLog);
      store.release(garbage.epochs());
      store.commit();
      sweeper.noteChange();
    }
    // A commit can take long, and a rename may have come to need the links in the meantime.
    if (removesLinks && !isStillGarbage(garbage.files())) {
      close();
      return false;
    }
    for (StoreName name : garbage.files()) {
      inventory.directory().unlink(name);
    }
    if (open != null) {
      open.update(
          inventory.links(id).stream()
              .filter(link -> !garbage.files().contains(link.name()))
              .toList());
    }
    if (removesLinks) {
      close();
    }
    return !removesLinks;
  }

  private boolean isStillGarbage(Collection<StoreName> files) throws AshlarException {
    return inventory.confirm(id)
        && !inventory.links(id).isEmpty()
        && garbage().files().containsAll(files.stream().filter(StoreName::isLinked).toList());
  }

  private Needs.Garbage garbage() {
    Set<Long> announced =
        heads.values().stream().map(Head::announcedEpoch).collect(Collectors.toSet());
    return new Needs(inventory, id, root).garbage(announced, rootVersion >= 0);
  }

  /** Absorbs the waiting snapshots, shortest first, and then the volumes that are due. */
  private boolean absorb(SweepPolicy.Conditions conditions, Deadline deadline)
      throws AshlarException {
    Deque<Inventory.Log> waiting = new ArrayDeque<>();
    if (running == null) {
      waiting.addAll(dueLogs(conditions));
    }
    boolean worked = running != null || !waiting.isEmpty();
    while (running != null || !waiting.isEmpty()) {
      LogImport current =
          running != null ? running : new LogImport(inventory, open(), waiting.removeFirst());
      running = current;
      step(current);
      if (deadline.expired()) {
        break;
      }
    }
    return worked;
  }

  private List<Inventory.Log> dueLogs(SweepPolicy.Conditions conditions) {
    Needs needs = new Needs(inventory, id, root);
    Set<String> compared =
        needs.neededLogs().values().stream().map(StoreName::volume).collect(Collectors.toSet());
    List<Inventory.Log> due = new ArrayList<>();
    for (String volume : needs.members()) {
      Inventory.Log own = inventory.head(volume);
      if (own == null || !inventory.storesOf(volume).contains(id)) {
        continue;
      }
      Head head = heads.get(own);
      boolean prepared = head != null && head.isPrepared(id);
      List<Inventory.Log> snapshots =
          inventory.logsOf(volume).stream()
              .filter(log ->
                  log.isUnabsorbedSnapshot() && needs.covers(log) && !inventory.isFailing(log))
              .filter(log -> prepared || log.base().hasData() || own.base().hasData())
              .sorted(Comparator.comparingLong(log -> log.file.size()))
              .toList();
      due.addAll(snapshots);
      if (head != null
          && prepared
          && !head.isBehind()
          && !inventory.isFailing(own)
          && (!snapshots.isEmpty()
              || compared.contains(volume)
              || head.hasBacklog(root.storedBytes(), conditions.freeShare()))) {
        due.add(own);
      }
    }
    return due;
  }

  private void step(LogImport current) throws AshlarException {
    Inventory.Log log = current.source;
    Optional<BaseNotice> result;
    try {
      result = current.step();
    } catch (AshlarException | RuntimeException e) {
      if (!(e instanceof AshlarException known) || BAD_LOG.contains(known.code())) {
        inventory.fail(log, e);
        if (current.hasBegun()) {
          throw new AshlarException(ErrorCode.CONFLICT, log.name + " cannot be absorbed", e);
        }
        running = null;
        current.close();
        return;
      }
      throw e;
    }
    if (result.isEmpty()) {
      return;
    }
    log.failure = null;
    Head head = heads.get(log);
    if (head != null) {
      head.noteAbsorbed(result.get());
    } else if (log.role == Inventory.Role.SNAPSHOT) {
      try {
        Calls.unlessMissing(log.file.inode(), () -> current.replaceSnapshot(result.get()));
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.CONFLICT && e.code() != ErrorCode.INVALID) {
          throw e;
        }
        inventory.fail(log, e); // it has a hard link or a writer
      }
    }
    running = null;
    current.close();
    sweeper.noteChange();
  }

  private BaseNotice.Pressure pressure() throws AshlarException {
    FreeSpace space = cluster.space(policy());
    boolean shortOfSpace = space.freeBytes() < SweepPolicy.AMPLE_FREE_SHARE * space.capacityBytes();
    if (sweeper.isOverloaded()) {
      return BaseNotice.Pressure.OVERLOADED;
    }
    boolean reclaims =
        sweeper.isFreeingSpace()
            || running != null
            || heads.values().stream().anyMatch(Head::isBehind);
    return (reclaims || deletions.bytes() > 0) && shortOfSpace
        ? BaseNotice.Pressure.RECLAIMING
        : BaseNotice.Pressure.NONE;
  }

  /** Whether a failure may only mean that a command, a writer or a deletion was not in step. */
  static boolean isRace(AshlarException e) {
    return switch (e.code()) {
      case NOT_FOUND, EXISTS, CONFLICT, LEASE_LOST, NO_SPACE -> true;
      default -> false;
    };
  }

  /** Drops what has not been committed. */
  void abort() {
    if (running != null) {
      running.close();
      running = null;
    }
    close();
    rootVersion = -1;
  }

  private void close() {
    if (open != null) {
      open.close();
      open = null;
    }
    sweeper.abandon();
  }
}
