package dev.ashlar.master.placement;

import static dev.ashlar.master.placement.NominalCapacity.raw;
import static dev.ashlar.master.placement.NominalCapacity.usable;

import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;

/**
 * Estimates the file data that clients can still write: under their policy, and then under the
 * codes that {@link Narrowing} will offer them. It is the free space of {@code df} and of health.
 */
final class FreeSpace {
  private FreeSpace() {}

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
