package dev.ashlar.volume.keeper;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Guard;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorRequest.VolumeBacklog;
import dev.ashlar.volume.engine.FreeSpace;
import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.files.VolumeDirectory;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The part of the volume-cleaner job that gives a <i>store</i> to each volume with snapshots, and
 * maintains all stores. A store is a set of files that holds each block of a volume, its snapshots
 * and its clones once. The keeper works in rounds of a few seconds, in which the stores take turns
 * at {@link StoreMaintenance}. The cluster runs one keeper, with the rights of a master. For one
 * thread.
 */
public final class StoreKeeper {
  private static final Logger LOG = LoggerFactory.getLogger(StoreKeeper.class);

  private static final Duration MAX_ROUND = Duration.ofSeconds(3);

  private static final long RETRY_NS = Duration.ofSeconds(5).toNanos();

  /** The stores that are being swept stay open. Their segment tables take 3 MiB for each TiB. */
  private static final long MAX_SWEPT_BYTES = 8L << 40;

  private static final int MAX_SWEPT_STORES = 3;

  /** After so many disturbed rounds, the cause is no coincidence. */
  private static final int MAX_RACES = 60;

  /** The result of {@link Cluster#update}. */
  public enum Update {
    /** The log has its newest base, and no obsolete segments. */
    DONE,
    /** It was changed, and may need more. */
    ADVANCED,
    /** Its writer is responsible, or may still return. */
    WAITING
  }

  /** What the job needs from the code that attaches volumes. */
  public interface Cluster {
    /** Whether the masters can guard the files of stores. */
    boolean hasStores() throws AshlarException;

    FreeSpace space(Policy policy) throws AshlarException;

    long reserveBytes(Policy policy) throws AshlarException;

    /** Whether a copy might have less redundancy than its source. */
    boolean isDegraded() throws AshlarException;

    /** The number of lost chunks in the cluster, as of the last {@link #isDegraded}. */
    long lostChunks();

    /** Gives a detached volume its new base, in a short slice of time. */
    Update update(String volume, long inode) throws AshlarException;
  }

  private record Failure(String subject, Exception cause, long retryNs) {}

  private final AshlarFileSystem fs;
  private final World world;
  private final Cluster cluster;
  private final PendingDeletions deletions;
  private final Backlogs backlogs;
  private @Nullable Inventory inventory;

  /** The family that has waited longest for its turn comes first. */
  private final Map<Long, StoreMaintenance> families = new LinkedHashMap<>();

  private final Map<Long, Failure> failures = new HashMap<>();

  /** How many rounds in a row have been disturbed by a command or a writer. */
  private final Map<Long, Integer> races = new HashMap<>();

  public StoreKeeper(AshlarFileSystem fs, World world, Cluster cluster) {
    this.fs = fs;
    this.world = world;
    this.cluster = cluster;
    deletions = new PendingDeletions(world::nanoTime);
    backlogs = new Backlogs(world::nanoTime);
  }

  /** The volumes and snapshots on which the last attempt has failed. */
  public Map<String, Exception> failures() {
    Map<String, Exception> all = new HashMap<>();
    failures.values().forEach(failure -> all.put(failure.subject, failure.cause));
    for (Inventory.Log log : inventory == null ? List.<Inventory.Log>of() : inventory.logs()) {
      if (log.failure != null && log.role != Inventory.Role.UNFINISHED) {
        all.put("volume " + log.name, log.failure);
      }
    }
    return all;
  }

  /** The volumes that wait for the job, as of the last round. */
  public List<VolumeBacklog> backlogs() {
    return inventory == null ? List.of() : backlogs.list(inventory);
  }

  /** The data of the base of a volume, as of the last round. */
  public long mappedBytes(String volume) {
    Inventory.Log head = inventory == null ? null : inventory.head(volume);
    StoreMaintenance family = head == null ? null : families.get(head.base().store());
    return head == null || family == null ? 0 : family.mappedBytes(head);
  }

  /**
   * Works for a few seconds, and returns whether there is more to do soon.
   *
   * @param directory the volume directory
   */
  public boolean round(Attr directory, List<MasterReply.Entry> entries) throws AshlarException {
    Inventory current =
        inventory == null
            ? new Inventory(new VolumeDirectory(fs, world, directory.inode()))
            : inventory;
    inventory = current;
    current.update(directory, entries);
    boolean hasWork =
        !current.stores().isEmpty()
            || current.logs().stream().anyMatch(Inventory.Log::isUnabsorbedSnapshot);
    if (!hasWork || !cluster.hasStores()) {
      release();
      return false;
    }
    boolean more = createStores(current);
    for (long id : List.copyOf(families.keySet())) {
      if (!current.stores().contains(id)) {
        Objects.requireNonNull(families.remove(id)).abort();
      }
    }
    failures.keySet().retainAll(current.stores());
    races.keySet().retainAll(current.stores());
    backlogs.retain(current.stores());
    current
        .stores()
        .forEach(id ->
            families.computeIfAbsent(
                id, _ -> new StoreMaintenance(id, current, cluster, deletions)));
    Deadline deadline = new Deadline(world, MAX_ROUND);
    for (long id : List.copyOf(families.keySet())) {
      // A family may list the directory again, in which another may have disappeared.
      List<VolumeDirectory.Link> links = current.links(id);
      boolean unmirrored =
          isHalfCreated(links)
              && links.stream().anyMatch(link -> current.head(link.name().volume()) != null);
      more |= deadline.expired() || links.isEmpty() || unmirrored || visit(id, current);
    }
    return more;
  }

  /** Returns whether it has changed the directory. */
  private boolean createStores(Inventory current) throws AshlarException {
    boolean created = false;
    for (String volume : current.volumes()) {
      Inventory.Log head = current.head(volume);
      if (head == null) {
        continue;
      }
      for (long id : current.storesOf(volume)) {
        if (isHalfCreated(current.links(id))) {
          createIndex(current, head, id, 1);
          created = true;
        }
      }
      if (!current.storesOf(volume).isEmpty()
          || current.logsOf(volume).stream().noneMatch(Inventory.Log::isUnabsorbedSnapshot)) {
        continue;
      }
      current.readBases(List.of(head));
      if (head.hasKnownBase() && !head.base().hasData()) {
        createIndex(current, head, StoreName.random(world), 0);
        created = true;
      }
    }
    return created;
  }

  /** Whether a job was interrupted after it had created the first copy of the index. */
  private static boolean isHalfCreated(List<VolumeDirectory.Link> links) {
    return links.stream() // a rename has given it a second link
        .allMatch(link ->
            link.name().kind() == StoreName.Kind.INDEX
                && link.name().number() == 0
                && link.file().size() == 0);
  }

  /** Stops if the volume loses its name. A later round completes the index under the new name. */
  private void createIndex(Inventory current, Inventory.Log head, long id, int firstCopy)
      throws AshlarException {
    long directory = current.directory().inode();
    Guard sameVolume = fs.guard().named(directory, head.volume, head.file.inode());
    for (int copy = firstCopy; copy < StoreName.INDEX_COPIES; copy++) {
      String name = new StoreName(head.volume, StoreName.Kind.INDEX, id, copy).toString();
      var _ =
          sameVolume.attempt(() ->
              StorePolicies.copyOwner(
                  fs, head.file, fs.mknod(directory, name, 0600, head.file.policy())));
    }
  }

  private boolean visit(long id, Inventory current) {
    StoreMaintenance family = Objects.requireNonNull(families.remove(id));
    List<StoreMaintenance> sweeping =
        families.values().stream().filter(StoreMaintenance::isSweeping).toList();
    families.put(id, family);
    Failure last = failures.get(id);
    if (last != null && world.nanoTime() - last.retryNs < 0) {
      return false;
    }
    long sweptBytes =
        family.storedBytes() + sweeping.stream().mapToLong(StoreMaintenance::storedBytes).sum();
    String subject = "the snapshots of volume " + current.links(id).getFirst().name().volume();
    boolean maySweep =
        sweeping.isEmpty() || (sweeping.size() < MAX_SWEPT_STORES && sweptBytes <= MAX_SWEPT_BYTES);
    try {
      boolean more = family.round(maySweep);
      backlogs.record(id, family.currentPressure());
      failures.remove(id);
      races.remove(id);
      return more;
    } catch (AshlarException | RuntimeException e) {
      family.abort();
      if (e instanceof AshlarException known
          && Failures.isRace(known)
          && races.merge(id, 1, Integer::sum) <= MAX_RACES) {
        LOG.debug("The files of a store have changed: {}", e.getMessage());
        return true;
      }
      if (last == null && e instanceof RuntimeException) {
        LOG.error("Maintaining {} failed, will retry", subject, e);
      }
      backlogs.forget(id);
      failures.put(id, new Failure(subject, e, world.nanoTime() + RETRY_NS));
      return false;
    }
  }

  /** Releases the leases. The next round starts anew. */
  public void release() {
    families.values().forEach(StoreMaintenance::abort);
    families.clear();
    failures.clear();
    backlogs.retain(Set.of());
  }
}
