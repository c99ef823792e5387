package dev.ashlar.master.history;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.FreeSpace;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.query.SpaceQueries;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import dev.ashlar.protocol.message.MasterReply;
import java.util.Arrays;
import java.util.Map;

/**
 * A measurement of the space of one device class.
 *
 * @param cost see {@link Forecaster#forecast}. New data is assumed to have the same mix of policies
 *     as the stored data
 */
public record ClassGauge(HistoryPoint.Space space, double cost) {
  public static ClassGauge measure(Topology topology, ClusterView view, boolean ssd) {
    Topology own = topology.ofClass(ssd);
    if (own.disks().isEmpty()) {
      return new ClassGauge(HistoryPoint.Space.NONE, 1);
    }
    MasterReply.Space df =
        ssd ? new SpaceQueries(topology, view).ssds().space() : FreeSpace.space(topology, view);
    long used = df.usableBytes() - df.usableFreeBytes();
    return new ClassGauge(
        new HistoryPoint.Space(
            used,
            used,
            used,
            df.usableBytes(),
            isIntact(own, view) ? df.usableBytes() : 0,
            df.rawBytes() - df.rawFreeBytes(),
            df.rawBytes()),
        cost(own.bytesByPolicy(), df.policy()));
  }

  private static boolean isIntact(Topology topology, ClusterView view) {
    return topology.disks().keySet().stream().allMatch(disk -> view.disk(disk).health().inService())
        && topology.groups().values().stream()
            .flatMapToLong(group -> Arrays.stream(group.replacements()))
            .allMatch(replacement -> replacement == 0);
  }

  static double cost(Map<String, Long> bytesByPolicy, String policyOfFreeSpace) {
    double data = 0;
    double raw = 0;
    for (Map.Entry<String, Long> stored : bytesByPolicy.entrySet()) {
      data += stored.getValue();
      raw += stored.getValue() * overhead(stored.getKey());
    }
    return data == 0 || policyOfFreeSpace.isEmpty() ? 1 : raw / data / overhead(policyOfFreeSpace);
  }

  private static double overhead(String name) {
    Policy policy = Policies.of(name);
    return policy.width() / (double) policy.k();
  }
}
