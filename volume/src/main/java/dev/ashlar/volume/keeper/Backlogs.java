package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.MonitorRequest.VolumeBacklog;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeUse;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Tracks how far the volume-cleaner job is behind with freeing space in the store of each volume,
 * for the cluster's health report. For one thread.
 */
final class Backlogs {
  private record Since(VolumeUse.Pressure pressure, long atNs) {}

  private final LongSupplier clockNs;

  /** The stores whose last round has not failed. Health reports the failures of the others. */
  private final Map<Long, Since> stores = new HashMap<>();

  private final Set<Long> failing = new HashSet<>();

  /**
   * By volume, since when each listing has had snapshots that wait. A schedule may remove each of
   * them within a minute.
   */
  private final Map<Long, Long> behindSinceNs = new HashMap<>();

  Backlogs(LongSupplier clockNs) {
    this.clockNs = clockNs;
  }

  void record(long store, VolumeUse.Pressure pressure) {
    failing.remove(store);
    Since last = stores.get(store);
    if (last == null || last.pressure != pressure) {
      stores.put(store, new Since(pressure, clockNs.getAsLong()));
    }
  }

  void forget(long store) {
    stores.remove(store);
    failing.add(store);
  }

  /**
   * Follows a new listing. A store counts from before its first turn, which a busy job may put off
   * for long.
   */
  void update(Inventory inventory, Set<Long> maintained) {
    stores.keySet().retainAll(maintained);
    failing.retainAll(maintained);
    maintained.stream()
        .filter(store -> !failing.contains(store))
        .forEach(store ->
            stores.computeIfAbsent(
                store, _ -> new Since(VolumeUse.Pressure.NONE, clockNs.getAsLong())));
    Set<Long> behind =
        inventory.logs().stream()
            .filter(Backlogs::waits)
            .map(Inventory.Log::volumeId)
            .collect(Collectors.toSet());
    behindSinceNs.keySet().retainAll(behind);
    behind.forEach(volume -> behindSinceNs.putIfAbsent(volume, clockNs.getAsLong()));
  }

  private static boolean waits(Inventory.Log log) {
    return log.isSnapshot && log.failure == null;
  }

  /** The volumes that wait for the job. */
  List<VolumeBacklog> list(Inventory inventory) {
    List<VolumeBacklog> backlogs = new ArrayList<>();
    stores.forEach((store, state) ->
        inventory.logsOf(store).stream()
            .filter(log -> log.volume.row().state() == VolumeRow.State.LIVE)
            .collect(
                Collectors.groupingBy(Inventory.Log::volumeId, TreeMap::new, Collectors.toList()))
            .values()
            .forEach(logs -> {
              VolumeReply.Volume volume = logs.getFirst().volume;
              List<Inventory.Log> waiting = logs.stream().filter(Backlogs::waits).toList();
              if (state.pressure != VolumeUse.Pressure.NONE || !waiting.isEmpty()) {
                backlogs.add(
                    new VolumeBacklog(
                        volume.row().name(),
                        Policy.parse(volume.log().policy()).ssd(),
                        state.pressure != VolumeUse.Pressure.NONE,
                        state.pressure == VolumeUse.Pressure.OVERLOADED ? ageMs(state.atNs) : 0,
                        waiting.size(),
                        waiting.isEmpty()
                            ? 0
                            : ageMs(
                                behindSinceNs.getOrDefault(
                                    volume.row().id(), clockNs.getAsLong()))));
              }
            }));
    return backlogs;
  }

  private long ageMs(long sinceNs) {
    return TimeUnit.NANOSECONDS.toMillis(clockNs.getAsLong() - sinceNs);
  }
}
