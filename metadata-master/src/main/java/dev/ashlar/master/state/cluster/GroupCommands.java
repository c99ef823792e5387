package dev.ashlar.master.state.cluster;

import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Counts;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.ReplacementState;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import java.util.Arrays;

/**
 * Applies the leader's commands on placement groups. Each command names the group epoch that it was
 * planned for, so a stale one is rejected. Each change increments the epoch.
 */
public record GroupCommands(Changes c) {
  public void create(LogCommand.CreateGroup m) {
    Policy policy = Inodes.policy(m.policy());
    if (m.disks().length != policy.width()
        || Arrays.stream(m.disks()).distinct().count() != policy.width()) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A placement group of " + policy + " needs " + policy.width() + " different disks");
    }
    for (long disk : m.disks()) {
      requireDisk(disk, policy);
    }
    int width = policy.width();
    GroupRow group =
        new GroupRow(
            c.counters().nextGroup(),
            policy.toString(),
            1,
            m.disks(),
            new long[width],
            0,
            0,
            new long[width],
            new long[width]);
    c.putGroup(group);
    c.chunkChanges().countsOf(group);
  }

  public void start(LogCommand.StartReplacement m) {
    GroupRow g = at(m.group(), m.epoch(), m.index());
    requireDisk(m.disk(), Inodes.policy(g.policy()));
    if (g.replacements()[m.index()] != m.disk()) {
      if (g.replacements()[m.index()] != 0) {
        throw new Refusal(
            ErrorCode.CONFLICT,
            "Block "
                + m.index()
                + " of placement group "
                + m.group()
                + " is being replaced already");
      }
      if (g.has(m.disk())) {
        throw new Refusal(
            ErrorCode.CONFLICT,
            "Disk "
                + Long.toHexString(m.disk())
                + " is in placement group "
                + m.group()
                + " already");
      }
    }
    ReplacementState state = m.move() ? ReplacementState.MOVING : ReplacementState.STAND_IN;
    c.putGroup(state.enter(g, m.index(), m.disk()));
  }

  public void cancel(LogCommand.CancelReplacement m) {
    GroupRow g = replacing(m.group(), m.epoch(), m.index());
    if (counts(g).missing()[m.index()] == 0) {
      c.chunkChanges().countsOf(g).settled(m.index());
      c.putGroup(
          ended(
              g,
              m.index(),
              g.members(),
              with(g.movedAt(), m.index(), g.epoch() + 1),
              g.droppedAt()));
    } else if (ReplacementState.of(g, m.index()) != ReplacementState.RETURNING) {
      c.putGroup(
          new GroupRow(
              g.id(),
              g.policy(),
              g.epoch() + 1,
              g.members(),
              g.replacements(),
              g.moving(),
              g.returning() | Chunks.bit(m.index()),
              g.movedAt(),
              g.droppedAt()));
    }
  }

  public void drop(LogCommand.DropReplacement m) {
    GroupRow g = replacing(m.group(), m.epoch(), m.index());
    c.chunkChanges().countsOf(g).dropped(m.index());
    c.putGroup(
        ended(
            g, m.index(), g.members(), g.movedAt(), with(g.droppedAt(), m.index(), g.epoch() + 1)));
  }

  public void finish(LogCommand.FinishReplacement m) {
    GroupRow g = replacing(m.group(), m.epoch(), m.index());
    GroupCounts counts = counts(g);
    if (counts.replaced()[m.index()] != counts.stored()[m.index()]) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          "The replacement for block "
              + m.index()
              + " of placement group "
              + m.group()
              + " does not have every block yet");
    }
    c.chunkChanges().countsOf(g).settled(m.index());
    long[] members = with(g.members(), m.index(), g.replacements()[m.index()]);
    c.putGroup(
        ended(g, m.index(), members, with(g.movedAt(), m.index(), g.epoch() + 1), g.droppedAt()));
  }

  private static GroupRow ended(
      GroupRow g, int index, long[] members, long[] movedAt, long[] droppedAt) {
    long others = ~Chunks.bit(index);
    return new GroupRow(
        g.id(),
        g.policy(),
        g.epoch() + 1,
        members,
        with(g.replacements(), index, 0),
        g.moving() & others,
        g.returning() & others,
        movedAt,
        droppedAt);
  }

  private GroupRow at(long group, long epoch, int index) {
    GroupRow g = c.group(group);
    if (g == null || index < 0 || index >= g.members().length) {
      throw new Refusal(
          ErrorCode.NOT_FOUND, "There is no block " + index + " in a placement group " + group);
    }
    if (g.epoch() != epoch) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          "Placement group " + group + " is at epoch " + g.epoch() + ", not at " + epoch);
    }
    return g;
  }

  private GroupRow replacing(long group, long epoch, int index) {
    GroupRow g = at(group, epoch, index);
    if (g.replacements()[index] == 0) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          "Block " + index + " of placement group " + group + " is not being replaced");
    }
    return g;
  }

  private GroupCounts counts(GroupRow g) {
    GroupCounts counts = c.counts(g.id());
    return counts == null ? Counts.none(g.members().length) : counts;
  }

  private void requireDisk(long disk, Policy policy) {
    DiskRow row = c.disk(disk);
    if (row == null) {
      throw new Refusal(
          ErrorCode.NOT_FOUND, "No disk " + Long.toHexString(disk) + " is registered");
    }
    if (row.ssd() != policy.ssd()) {
      throw new Refusal(
          ErrorCode.INVALID,
          "Disk " + Long.toHexString(disk) + " is not in the class of " + policy);
    }
  }

  private static long[] with(long[] values, int index, long value) {
    long[] changed = values.clone();
    changed[index] = value;
    return changed;
  }
}
