package dev.ashlar.master.placement;

import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import java.util.Map;

/**
 * The code with one parity block that new data gets when hardware is missing and space is short. It
 * has as many data blocks as the policy, or more if only that lets all data fit on the remaining
 * disks.
 *
 * @param neededDataBlocks the fewest data blocks for each parity block with which all data fits
 * @param copiesFit whether all data fits if mirrors keep two copies
 * @param main the policy under which the nominal free space counts a Reed-Solomon stand-in
 */
record LeanCode(int neededDataBlocks, boolean copiesFit, Policy main) {
  /** Wider stripes save next to nothing. */
  private static final int MAX_DATA_BLOCKS = 16;

  /** A client with the least memory can buffer two stripes of this size. */
  private static final int MAX_STRIPE_BYTES = 8 << 20;

  /**
   * The code that fits the stored data and some new data, with their parity, into this much raw
   * space on this many disks. Mirrors that keep two copies leave less space for the parity of the
   * other data. If not even the widest code fits beside those copies, the mirrors get it too.
   */
  static LeanCode fitting(
      Map<Policy, Long> stored, long newBytes, long rawBytes, int disks, Policy main) {
    long dataBytes = newBytes;
    long mirrorBytes = 0;
    for (Map.Entry<Policy, Long> data : stored.entrySet()) {
      if (prefersCopies(data.getKey(), main)) {
        mirrorBytes += Math.min(2, data.getKey().width()) * data.getValue();
      } else {
        dataBytes += data.getValue();
      }
    }
    long blocks = Math.ceilDiv(dataBytes, Math.max(1, rawBytes - mirrorBytes - dataBytes));
    boolean copiesFit = blocks <= Math.min(MAX_DATA_BLOCKS, disks - 1);
    return new LeanCode(Math.clamp(blocks, 1, MAX_DATA_BLOCKS), copiesFit, main);
  }

  /** The stand-in for a policy on this many disks. */
  Policy of(Policy policy, int disks) {
    boolean mirror = prefersCopies(policy, main);
    int most = mirror && copiesFit ? 1 : MAX_STRIPE_BYTES / policy.cellBytes() - 1;
    int dataBlocks = Math.max(policy.k(), Math.min(most, neededDataBlocks));
    return NarrowPolicy.of(
        mirror ? asXor(policy) : policy, Math.clamp(disks - 1, 1, dataBlocks), 1);
  }

  private static boolean prefersCopies(Policy policy, Policy main) {
    return policy.k() == 1 && main.k() > 1;
  }

  /** The kind XOR tells {@link NominalCapacity} that the data will need its copies again. */
  private static Policy asXor(Policy mirror) {
    return new Policy(Policy.Kind.XOR, 1, 1, mirror.cellBytes()).withSsd(mirror.ssd());
  }

  /**
   * The space that overwriting all data would take. A chunk without a spare block grows by its new
   * parity, and no other chunk grows.
   */
  long overwriteBytes(Topology topology, ClusterView view, int disks) {
    double bytes = 0;
    for (GroupRow group : topology.groups().values()) {
      GroupCounts counts = topology.countsOf(group);
      Policy code = Policies.of(group.policy());
      if (counts.chunks() > 0 && code.m() > 0) {
        double withoutSpare =
            (double) lostBlocks(group, counts, view) / counts.chunks() - (code.m() - 1);
        bytes += counts.bytes() * Math.clamp(withoutSpare, 0, 1) / of(code, disks).k();
      }
    }
    return (long) bytes;
  }

  private static long lostBlocks(GroupRow group, GroupCounts counts, ClusterView view) {
    long lost = 0;
    for (int i = 0; i < group.members().length; i++) {
      boolean present = view.disk(group.members()[i]).health().readable();
      lost += Math.max(0, (present ? counts.missing() : counts.stored())[i] - counts.replaced()[i]);
    }
    return lost;
  }
}
