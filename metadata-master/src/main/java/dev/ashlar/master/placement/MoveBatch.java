package dev.ashlar.master.placement;

import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.ReplacementState;
import dev.ashlar.master.state.table.Rows.GroupRow;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The moves of one planning round, within the limits on concurrent moves. Empty slots move without
 * copying and are not limited per disk.
 */
final class MoveBatch {
  private final DiskLoads loads;
  private final int maxCommands;
  private final Map<Long, Integer> incoming;
  private final Map<Long, GroupRow> changed = new HashMap<>();
  private final List<LogCommand.StartReplacement> commands = new ArrayList<>();

  MoveBatch(DiskLoads loads, Map<Long, Integer> incoming, int maxCommands) {
    this.loads = loads;
    this.incoming = new HashMap<>(incoming);
    this.maxCommands = maxCommands;
  }

  boolean full() {
    return commands.size() >= maxCommands;
  }

  /** Whether the disk can start receiving the slot without exceeding {@code maxIncoming} slots. */
  boolean admits(Slot slot, DiskLoad target, int maxIncoming) {
    return slot.blocks() == 0 || incoming.getOrDefault(target.id, 0) < maxIncoming;
  }

  /** The group as it will be after the moves planned so far. */
  GroupRow current(GroupRow group) {
    return changed.getOrDefault(group.id(), group);
  }

  void add(Slot slot, DiskLoad target) {
    GroupRow group = current(slot.group());
    commands.add(
        new LogCommand.StartReplacement(group.id(), group.epoch(), slot.index(), target.id, true));
    changed.put(group.id(), ReplacementState.MOVING.enter(group, slot.index(), target.id));
    incoming.merge(target.id, slot.blocks() == 0 ? 0 : 1, Integer::sum);
    loads.move(slot, target);
  }

  List<LogCommand.StartReplacement> commands() {
    return commands;
  }
}
