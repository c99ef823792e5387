package dev.ashlar.master.placement;

import static dev.ashlar.master.placement.NominalCapacity.raw;
import static dev.ashlar.master.placement.NominalCapacity.usable;

import dev.ashlar.master.state.table.Policies;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.MasterReply;
import java.util.Set;

/**
 * Estimates the file data that clients can still write: under their policy, and then under the
 * codes that {@link Narrowing} will offer them. It is the free space of {@code df} and of health.
 */
public final class FreeSpace {
  private FreeSpace() {}

  /**
   * Returns the raw capacity of the disks in service and the usable capacity under the default
   * policy.
   */
  public static MasterReply.Space space(Topology topology, ClusterView view) {
    return space(topology, view, topology.cluster().policy());
  }

  /** The same for the device class of another policy. */
  public static MasterReply.Space space(Topology topology, ClusterView view, String policy) {
    boolean ssd = !policy.isEmpty() && Policies.of(policy).ssd();
    long free = policy.isEmpty() ? 0 : of(topology, view, Policies.of(policy));
    return new Capacity(topology.ofClass(ssd), view).space(policy, free);
  }

  /** How full the classes of these disks would be without them, in percent; may exceed 100. */
  public static long percentFullWithout(Topology topology, ClusterView view, Set<Long> disks) {
    long percent = 0;
    for (boolean ssd : disks.stream().map(topology::isSsd).distinct().toList()) {
      Topology ofClass = topology.ofClass(ssd);
      NominalCapacity.Figures figures =
          new NominalCapacity(topology, ssd, view, disks)
              .figures(NominalCapacity.mainPolicy(ofClass, ssd), new Capacity(ofClass, view));
      boolean hasData = ofClass.counts().values().stream().anyMatch(counts -> counts.chunks() > 0);
      if (hasData) {
        // The nominal figure assumes perfect balance, which df does not wait for.
        MasterReply.Space now =
            space(ofClass, view, NominalCapacity.mainPolicy(ofClass, ssd).toString());
        long shown = 100 - 100 * now.usableFreeBytes() / Math.max(1, now.usableBytes());
        long nominal = (long) (100.0 * figures.dataBytes() / Math.max(1, figures.bytes()));
        boolean inService = disks.stream().anyMatch(disk -> view.disk(disk).health().inService());
        percent = Math.max(percent, inService ? Math.max(nominal, shown) : nominal);
      }
    }
    return percent;
  }

  static long of(Topology allClasses, ClusterView view, Policy policy) {
    Placement placement = new Placement(allClasses, SpaceReserve.excludedFrom(view)).of(policy);
    Topology topology = placement.topology();
    Capacity capacity = new Capacity(topology, view);
    Policy code =
        placement.inService().size() >= policy.width()
            ? policy
            : Narrowing.withFullParity(placement, policy).orElse(policy);
    long direct = capacity.usableFree(code);
    if (topology.disks().size() < policy.width()) {
      return direct;
    }
    ClientShare share = placement.share();
    Policy narrow = NarrowPolicy.of(policy, Math.clamp(policy.m(), 1, policy.k()), policy.m());
    if (!share.lacksHardware()) {
      long afterRebalancing = usable(policy, share.freeBeyondMargin());
      return afterRebalancing <= direct
          ? direct
          : Math.max(direct, Math.min(afterRebalancing, capacity.usableFree(narrow)));
    }
    StripedSpace free = share.free();
    long last = Math.min(free.rawBytes(), share.shortageBytes());
    long before = free.rawBytes() - last;
    long first = Math.min(direct, usable(code, before));
    Policy lean = share.lean().of(policy, placement.inService().size());
    long narrowed =
        first + usable(narrow, Math.max(0, before - raw(code, first))) + usable(lean, last);
    return Math.max(direct, Math.min(narrowed, usable(policy, share.nominalFreeBytes())));
  }
}
