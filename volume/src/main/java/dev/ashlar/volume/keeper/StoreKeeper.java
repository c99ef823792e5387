package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.MonitorRequest.VolumeBacklog;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.WorkShare;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.engine.FreeSpace;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The part of the volume-cleaner job that gives a <i>store</i> to each volume with snapshots, and
 * maintains all stores. A store is a set of files that holds each block of a volume, its snapshots
 * and its clones once. The keeper works in rounds of a few seconds, in which the stores take turns
 * at {@link StoreMaintenance}. It needs the rights of a master. For one thread.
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

    FreeSpace space(Policy policy) throws AshlarException;

    long reserveBytes(Policy policy) throws AshlarException;

    /** Whether a copy might have less redundancy than its source. */
    boolean isDegraded() throws AshlarException;

    /** The number of lost chunks in the cluster, as of the last {@link #isDegraded}. */
    long lostChunks();

    /** Gives a detached volume its new base, in a short slice of time. */
    Update update(VolumeReply.Volume volume) throws AshlarException;
  }

  private record Failure(String subject, Exception cause, long retryNs) {}

  private final World world;
  private final Cluster cluster;
  private final PendingDeletions deletions;
  private final Backlogs backlogs;
  private final Inventory inventory;

  /** The family that has waited longest for its turn comes first. */
  private final Map<Long, StoreMaintenance> families = new LinkedHashMap<>();

  private final Map<Long, Failure> failures = new HashMap<>();

  /** How many rounds in a row have been disturbed by a command or a writer. */
  private final Map<Long, Integer> races = new HashMap<>();

  public StoreKeeper(Catalog catalog, Cluster cluster) {
    world = catalog.world;
    inventory = new Inventory(catalog);
    this.cluster = cluster;
    deletions = new PendingDeletions(world::nanoTime);
    backlogs = new Backlogs(world::nanoTime);
  }

  /** The volumes and snapshots on which the last attempt has failed. */
  public Map<String, Exception> failures() {
    Map<String, Exception> all = new HashMap<>();
    failures.values().forEach(failure -> all.put(failure.subject, failure.cause));
    for (Inventory.Log log : inventory.logs()) {
      if (log.failure != null
          && inventory.stores().containsKey(log.store())
          && log.volume.row().state() == VolumeRow.State.LIVE) {
        all.put("volume " + log.name, log.failure);
      }
    }
    return all;
  }

  /** The volumes that wait for the job, as of the last round. */
  public List<VolumeBacklog> backlogs() {
    return backlogs.list(inventory);
  }

  /** The part of the capacity that the garbage of the stores takes, as of the last round. */
  public double garbageShare() {
    return families.values().stream().mapToDouble(StoreMaintenance::garbageShare).sum();
  }

  /** The data of the base of a volume, as of the last round. */
  public long mappedBytes(long volume) {
    Inventory.Log head = inventory.head(volume);
    StoreMaintenance family = head == null ? null : families.get(head.base().store());
    return head == null || family == null ? 0 : family.mappedBytes(head);
  }

  /** Works for a few seconds, and returns whether there is more to do soon. */
  public boolean round(
      List<VolumeReply.Volume> volumes, List<VolumeReply.Store> all, WorkShare share)
      throws AshlarException {
    List<VolumeReply.Store> stores =
        all.stream().filter(store -> share.includes(store.row().id())).toList();
    inventory.update(volumes, stores);
    boolean more = createStores(share);
    Set<Long> maintained = new LinkedHashSet<>();
    for (VolumeReply.Store store : stores) {
      StoreRow.State state = store.row().state();
      if (store.members().length == 0
          && (state == StoreRow.State.READY || state == StoreRow.State.COPYING)) {
        more |=
            Calls.attempt(
                () -> inventory.catalog.run(new StoreCommand.RemoveStore(store.row().id())),
                ErrorCode.CONFLICT);
      } else if (state == StoreRow.State.READY) {
        maintained.add(store.row().id());
      }
    }
    for (long id : List.copyOf(families.keySet())) {
      if (!maintained.contains(id)) {
        Objects.requireNonNull(families.remove(id)).abort();
      }
    }
    failures.keySet().retainAll(maintained);
    races.keySet().retainAll(maintained);
    backlogs.update(inventory, maintained);
    maintained.forEach(id ->
        families.computeIfAbsent(id, _ -> new StoreMaintenance(id, inventory, cluster, deletions)));

    Deadline deadline = new Deadline(world, MAX_ROUND);
    for (long id : List.copyOf(families.keySet())) {
      more |= deadline.expired() || visit(id, share.count());
    }
    return more;
  }

  /** Gives a store to each volume whose snapshot needs one. Returns whether there was any. */
  private boolean createStores(WorkShare share) throws AshlarException {
    List<VolumeRow> volumes =
        inventory.logsOf(0).stream()
            .filter(log -> log.isSnapshot && share.includes(log.volumeId()))
            .map(log -> log.volume.row())
            .distinct()
            .toList();
    for (VolumeRow volume : volumes) {
      Calls.attempt(
          () -> inventory.catalog.run(new StoreCommand.CreateStore(volume.id(), volume.log())),
          ErrorCode.CONFLICT,
          ErrorCode.NO_SPACE);
    }
    return !volumes.isEmpty();
  }

  private boolean visit(long id, int processes) {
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
    String subject =
        "the snapshots of volume "
            + inventory.members(id).stream()
                .map(log -> log.name)
                .findFirst()
                .orElse("that is being removed");
    boolean maySweep =
        sweeping.isEmpty() || (sweeping.size() < MAX_SWEPT_STORES && sweptBytes <= MAX_SWEPT_BYTES);
    try {
      boolean more = family.round(maySweep, sweeping.isEmpty(), processes);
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
    inventory.update(List.of(), List.of());
    backlogs.update(inventory, Set.of());
  }
}
