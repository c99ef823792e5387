package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.MonitorRequest.VolumeBacklog;
import dev.ashlar.volume.files.BaseNotice.Pressure;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Tracks how far the volume-cleaner job is behind with freeing space in the store of each volume,
 * for the cluster's health report. For one thread.
 */
final class Backlogs {
  private record Since(Pressure pressure, long atNs) {}

  private final LongSupplier clockNs;

  /** The stores whose last round has succeeded. Health reports the failures of the others. */
  private final Map<Long, Since> stores = new HashMap<>();

  Backlogs(LongSupplier clockNs) {
    this.clockNs = clockNs;
  }

  void record(long store, Pressure pressure) {
    Since last = stores.get(store);
    if (last == null || last.pressure != pressure) {
      stores.put(store, new Since(pressure, clockNs.getAsLong()));
    }
  }

  void forget(long store) {
    stores.remove(store);
  }

  void retain(Set<Long> present) {
    stores.keySet().retainAll(present);
  }

  /** The volumes that wait for the job. One whose writer has yet to convert its log does not. */
  List<VolumeBacklog> list(Inventory inventory) {
    List<VolumeBacklog> backlogs = new ArrayList<>();
    for (String volume : inventory.volumes()) {
      Inventory.Log head = inventory.head(volume);
      Since state = head == null ? null : stores.get(head.base().store());
      if (head == null
          || state == null
          || !inventory.storesOf(volume).contains(head.base().store())) {
        continue;
      }
      List<Inventory.Log> waiting =
          inventory.logsOf(volume).stream()
              .filter(log -> log.isUnabsorbedSnapshot() && log.failure == null)
              .filter(log -> !log.base().hasData() || stores.containsKey(log.base().store()))
              .toList();
      if (state.pressure != Pressure.NONE || !waiting.isEmpty()) {
        backlogs.add(
            new VolumeBacklog(
                volume,
                Policy.parse(head.file.policy()).ssd(),
                state.pressure != Pressure.NONE,
                state.pressure == Pressure.OVERLOADED ? ageMs(state.atNs) : 0,
                waiting.size(),
                waiting.stream().mapToLong(log -> ageMs(log.grewNs)).max().orElse(0)));
      }
    }
    return backlogs;
  }

  private long ageMs(long sinceNs) {
    return TimeUnit.NANOSECONDS.toMillis(clockNs.getAsLong() - sinceNs);
  }
}
