package dev.ashlar.master.healing;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.ReplacementState;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Policy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.stream.LongStream;

/** A group with the state of its disks at one moment. */
public final class GroupHealth {
  final GroupRow group;
  final GroupCounts counts;
  final Policy policy;
  private final List<Health> members = new ArrayList<>();
  private final List<Health> replacements = new ArrayList<>();
  private final ClusterView view;
  private final LongPredicate inMaintenance;

  /** What, once changed, makes earlier findings about the group's chunks worthless. */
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
  boolean excused(long disk) {
    return health(disk) == Health.SUSPECT && inMaintenance.test(disk);
  }

  /** Whether the member is unavailable for any reason other than maintenance. */
  boolean memberAbsent(int index) {
    return !member(index).readable() && !excused(group.members()[index]);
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

  /** Whether a block can be rebuilt now onto the disk where it should go. */
  boolean targetWritable(int index) {
    DiskView v = view.disk(group.target(index));
    return v.writable();
  }

  boolean memberWritable(int index) {
    return view.disk(group.members()[index]).writable();
  }

  boolean targetIsReplacement(int index) {
    return replacing(index) && group.target(index) == group.replacements()[index];
  }

  /** A disk outside the block's place that has it and can be read; 0 if none is known. */
  long astray(ChunkRow row, int index) {
    long disk = view.astray(new BlockKey(row.chunk(), row.version(), index));
    return disk != 0 && view.disk(disk).health().readable() ? disk : 0;
  }

  /**
   * A disk that may have a block which does not count, or most of it: out of place, or damaged in
   * place. 0 if there is none.
   */
  long doubtful(ChunkRow row, int index) {
    long astray = astray(row, index);
    return astray == 0 && member(index).readable() ? group.members()[index] : astray;
  }

  /**
   * A disk that may have an old copy of a block, damaged or out of place, 0 if there is none. While
   * a group is changed there may be several, and nobody knows which has it.
   *
   * @param turn picks one: whoever tries again asks for the next
   */
  long old(ChunkRow row, int index, long turn) {
    long[] disks =
        LongStream.of(
                astray(row, index),
                member(index).readable() ? group.members()[index] : 0,
                replacement(index).readable() ? group.replacements()[index] : 0)
            .filter(d -> d != 0)
            .toArray();
    return disks.length == 0 ? 0 : disks[Math.floorMod(turn, disks.length)];
  }

  /** Blocks that can be read or written somewhere. */
  int usable() {
    int usable = 0;
    for (int i = 0; i < members.size(); i++) {
      usable += member(i).readable() || replacing(i) && replacement(i).readable() ? 1 : 0;
    }
    return usable;
  }

  /** Whether anything about the group needs attention. */
  boolean troubled() {
    return members.stream().anyMatch(h -> !h.readable())
        || Arrays.stream(group.replacements()).anyMatch(r -> r != 0)
        || Arrays.stream(counts.missing()).anyMatch(n -> n > 0);
  }
}
