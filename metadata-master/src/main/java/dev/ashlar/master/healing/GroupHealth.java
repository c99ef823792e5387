package dev.ashlar.master.healing;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.ReplacementState;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Policy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** A placement group together with a snapshot of the health of its disks. */
public final class GroupHealth {
  final GroupRow group;
  final GroupCounts counts;
  final Policy policy;
  private final List<Health> members = new ArrayList<>();
  private final List<Health> replacements = new ArrayList<>();
  private final ClusterView view;
  private final LongPredicate inMaintenance;
  private SlotLimits limits = SlotLimits.NONE;

  /** The state whose change invalidates earlier scan results for the group. */
  record Signature(
      long epoch, List<Health> members, List<Health> replacements, List<Boolean> maintenance) {}

  public GroupHealth(GroupRow group, GroupCounts counts, ClusterView view) {
    this(group, counts, view, _ -> false);
  }

  GroupHealth(GroupRow group, GroupCounts counts, ClusterView view, LongPredicate inMaintenance) {
    this.inMaintenance = inMaintenance;
    this.group = group;
    this.counts = counts;
    this.view = view;
    policy = Policies.of(group.policy());
    for (int i = 0; i < group.members().length; i++) {
      members.add(health(group.members()[i]));
      replacements.add(
          group.replacements()[i] == 0 ? Health.LOST : health(group.replacements()[i]));
    }
  }

  /** A disk in maintenance is expected back however long it has been silent. */
  private Health health(long disk) {
    Health health = view.disk(disk).health();
    return health == Health.DOWN && inMaintenance.test(disk) ? Health.SUSPECT : health;
  }

  Signature signature() {
    return new Signature(
        group.epoch(),
        members,
        replacements,
        Arrays.stream(group.members()).mapToObj(inMaintenance::test).toList());
  }

  ReplacementState state(int index) {
    return ReplacementState.of(group, index);
  }

  /** Whether the disk is absent because its server is in maintenance. */
  boolean absentForMaintenance(long disk) {
    return health(disk) == Health.SUSPECT && inMaintenance.test(disk);
  }

  /** Whether the member is unavailable for any reason other than maintenance. */
  boolean memberAbsent(int index) {
    return !member(index).readable() && !absentForMaintenance(group.members()[index]);
  }

  Health member(int index) {
    return members.get(index);
  }

  boolean replacing(int index) {
    return group.replacements()[index] != 0;
  }

  Health replacement(int index) {
    return replacements.get(index);
  }

  SlotLimits limits() {
    return limits;
  }

  void limit(SlotLimits newLimits) {
    limits = newLimits;
  }

  /** Whether the target disk of this slot can accept a rebuilt block now. */
  boolean targetWritable(int index) {
    return view.disk(group.target(index)).writableAtNeed() && !Chunks.has(limits.unfit(), index);
  }

  boolean replacementComplete(int index) {
    return counts.replaced()[index] == counts.stored()[index] && replacement(index).readable();
  }

  boolean replacementHasMostBlocks(int index) {
    return 2 * counts.replaced()[index] >= counts.stored()[index];
  }

  /** The most blocks of a slot that the counters allow to be unreadable. */
  private long unreadableBlocks(int index) {
    long offReplacement =
        counts.stored()[index] - (replacement(index).readable() ? counts.replaced()[index] : 0);
    return member(index).readable()
        ? Math.min(counts.missing()[index], offReplacement)
        : offReplacement;
  }

  /** The most chunks that the counters allow to lack a block. */
  long maxDegradedChunks() {
    return Math.min(
        counts.chunks(),
        IntStream.range(0, policy.width()).mapToLong(this::unreadableBlocks).sum());
  }

  /** Whether the group has enough disks to be decoded, and a replacement for an absent one. */
  boolean isRebuilding() {
    return usable() >= policy.k()
        && IntStream.range(0, policy.width()).anyMatch(i -> replacing(i) && !member(i).readable());
  }

  /** Estimates the bytes to rebuild until each chunk has this many spare blocks, or all. */
  long bytesFor(int spares) {
    long blockBytes = counts.bytes() / policy.k() / Math.max(1, counts.chunks());
    return blockBytes
        * IntStream.range(0, policy.width())
            .mapToLong(this::unreadableBlocks)
            .sorted()
            .limit(Math.min(policy.width(), policy.k() + spares))
            .sum();
  }

  /** Whether the member could take its blocks, although another disk should. */
  boolean memberWritableAtNeed(int index) {
    return view.disk(group.members()[index]).writableAtNeed();
  }

  boolean memberWritable(int index) {
    return view.disk(group.members()[index]).writable();
  }

  boolean targetIsReplacement(int index) {
    return replacing(index) && group.target(index) == group.replacements()[index];
  }

  /** Returns the readable disks that hold a misplaced copy of the block. */
  private LongStream misplacedCopies(ChunkRow row, int index) {
    return view.misplacedCopies(new BlockKey(row.chunk(), row.version(), index)).stream()
        .mapToLong(disk -> disk)
        .filter(disk -> view.disk(disk).health().readable());
  }

  /**
   * Returns a disk that may hold a misplaced or partly damaged copy of a block that is recorded as
   * missing, or 0 if there is none.
   */
  long unverifiedCopy(ChunkRow row, int index) {
    long misplaced = misplacedCopies(row, index).findFirst().orElse(0);
    return misplaced == 0 && member(index).readable() ? group.members()[index] : misplaced;
  }

  /**
   * Returns a disk that may hold an old (damaged or misplaced) copy of a block, or 0 if there is
   * none. During a replacement there can be several candidates, and it is unknown which has the
   * copy.
   *
   * @param rotation selects the candidate, so that retries rotate through them
   */
  long oldCopy(ChunkRow row, int index, long rotation) {
    long[] disks = possibleHolders(row, index);
    return disks.length == 0 ? 0 : disks[Math.floorMod(rotation, disks.length)];
  }

  /** The readable disks that may have a part of a block. */
  long[] possibleHolders(ChunkRow row, int index) {
    return LongStream.concat(
            misplacedCopies(row, index),
            LongStream.of(
                member(index).readable() ? group.members()[index] : 0,
                replacement(index).readable() ? group.replacements()[index] : 0))
        .filter(d -> d != 0)
        .toArray();
  }

  /**
   * Returns a disk in one of these slots that may return with its blocks, or 0 if there is none.
   */
  long silentDisk(long slots) {
    for (int i = 0; i < members.size(); i++) {
      if (Chunks.has(slots, i) && member(i).isSilent()) {
        return group.members()[i];
      }
      if (Chunks.has(slots, i) && replacement(i).isSilent()) {
        return group.replacements()[i];
      }
    }
    return 0;
  }

  /** Returns the number of slots whose member or replacement is readable. */
  int usable() {
    int usable = 0;
    for (int i = 0; i < members.size(); i++) {
      usable += member(i).readable() || replacing(i) && replacement(i).readable() ? 1 : 0;
    }
    return usable;
  }

  /** Whether the group has an unreadable member, a replacement in progress or missing blocks. */
  boolean needsHealing() {
    return members.stream().anyMatch(h -> !h.readable())
        || Arrays.stream(group.replacements()).anyMatch(r -> r != 0)
        || Arrays.stream(counts.missing()).anyMatch(n -> n > 0);
  }
}
