package dev.ashlar.volume.keeper;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.store.StoreRoot;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Finds out which files and <i>epochs</i> (states of a volume) of one store the volumes and
 * snapshots still refer to, and which are therefore garbage. The log of each volume and snapshot
 * names the epoch on which it builds, its <i>base</i>. The references come from these bases, as far
 * as they are known.
 */
record StoreReferences(Inventory inventory, long store, StoreRoot root) {
  /** What can be given up. */
  record Garbage(Set<Epoch> epochs, List<StoreRoot.AbsorbedLog> logs, Set<StoreName> files) {
    boolean isEmpty() {
      return epochs.isEmpty() && logs.isEmpty() && files.isEmpty();
    }
  }

  /**
   * @param announced the epochs that writers have been told to take
   * @param hasRoot whether the root was read, and so tells which lanes are empty
   */
  Garbage garbage(Set<Epoch> announced, boolean hasRoot) {
    Map<StoreRoot.AbsorbedLog, StoreName> needed = neededLogs();
    Set<StoreName> files = new LinkedHashSet<>(unneededLinks());
    for (VolumeDirectory.Link link : inventory.links(store)) {
      StoreName name = link.name();
      boolean emptyLane = hasRoot && name.kind() == StoreName.Kind.DATA && !isLiveLane(name);
      if (emptyLane || (!name.isLinked() && !needed.containsValue(name))) {
        files.add(name);
      }
    }
    return new Garbage(
        unneededEpochs(announced),
        root.logs().stream().filter(log -> !needed.containsKey(log)).toList(),
        files);
  }

  /** The volumes that have links to the store. */
  Set<String> members() {
    return inventory.links(store).stream()
        .map(link -> link.name().volume())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /** Whether this store has the base of a log, or is to absorb it. */
  boolean covers(Inventory.Log log) {
    return log.hasKnownBase()
        && (log.base().hasData() ? log.base().store() : inventory.homeOf(log.volume)) == store;
  }

  /** Whether a log that has not been absorbed yet may be a later version of an absorbed one. */
  boolean isComparedWith(StoreRoot.AbsorbedLog absorbed, Inventory.Log log) {
    boolean waits =
        log.role == Inventory.Role.VOLUME || (log.isUnabsorbedSnapshot() && log.failure == null);
    return waits
        && (!log.hasKnownBase()
            || (covers(log)
                && log.file.size() >= absorbed.blocks() * BLOCK_BYTES
                && absorbed.baseLike(log.base()).isPresent()));
  }

  /** The absorbed logs that have a file, with its name. */
  Map<StoreRoot.AbsorbedLog, StoreName> absorbedLogs() {
    Map<Long, StoreName> names = new HashMap<>();
    inventory.links(store).stream()
        .map(VolumeDirectory.Link::name)
        .filter(name -> name.kind() == StoreName.Kind.LOG)
        .forEach(name -> names.put(name.number(), name));
    Map<StoreRoot.AbsorbedLog, StoreName> logs = new LinkedHashMap<>();
    for (StoreRoot.AbsorbedLog log : root.logs()) {
      StoreName name = names.get(log.token());
      if (name != null) {
        logs.put(log, name);
      }
    }
    return logs;
  }

  /** The absorbed logs that later logs of their volumes still need. */
  Map<StoreRoot.AbsorbedLog, StoreName> neededLogs() {
    Map<StoreRoot.AbsorbedLog, StoreName> logs = absorbedLogs();
    logs.entrySet()
        .removeIf(each ->
            inventory.logsOf(each.getValue().volume()).stream()
                .noneMatch(log -> isComparedWith(each.getKey(), log)));
    return logs;
  }

  /**
   * The epochs that nothing needs. There are none while a log of a member cannot be read, or while
   * no log uses the store: it is then being set up, or goes as a whole.
   */
  private Set<Epoch> unneededEpochs(Set<Epoch> announced) {
    Set<Epoch> epochs = new HashSet<>(root.epochs());
    epochs.removeAll(announced);
    neededLogs().keySet().forEach(log -> epochs.remove(log.epoch()));
    Set<String> members = members();
    if (inventory.logs().stream().noneMatch(log -> log.base().store() == store)) {
      return Set.of();
    }
    for (Inventory.Log log : inventory.logs()) {
      if (!log.hasKnownBase() && members.contains(log.volume)) {
        return Set.of();
      }
      if (log.base().store() == store) {
        epochs.remove(log.base().epoch());
      }
    }
    return epochs;
  }

  /**
   * The links of the volumes that no longer use the store. There are none while a log without links
   * names it, because a program may have renamed that log. A lane with live blocks keeps its last
   * link for as long as any volume uses the store.
   */
  List<StoreName> unneededLinks() {
    Set<String> leaving = members();
    for (Inventory.Log log : inventory.logs()) {
      boolean linked = inventory.storesOf(log.volume).contains(store);
      if (!linked && log.base().hasData() && log.base().store() == store) {
        return List.of();
      }
      if (!log.hasKnownBase() || log.role == Inventory.Role.UNFINISHED || uses(log)) {
        leaving.remove(log.volume);
      }
    }
    Set<Long> stayingFiles = new HashSet<>();
    inventory.links(store).stream()
        .filter(link -> !leaving.contains(link.name().volume()))
        .forEach(link -> stayingFiles.add(link.file().inode()));
    return inventory.links(store).reversed().stream() // the index goes before the lanes
        .filter(link -> leaving.contains(link.name().volume()))
        .filter(link ->
            stayingFiles.isEmpty()
                || stayingFiles.contains(link.file().inode())
                || !isLiveLane(link.name()))
        .map(VolumeDirectory.Link::name)
        .toList();
  }

  private boolean isLiveLane(StoreName name) {
    return name.kind() == StoreName.Kind.DATA && root.hasLane((int) name.number());
  }

  private boolean uses(Inventory.Log log) {
    return inventory.storesOf(log.volume).contains(store)
        && (log.base().store() == store || (log.role == Inventory.Role.SNAPSHOT && covers(log)));
  }
}
