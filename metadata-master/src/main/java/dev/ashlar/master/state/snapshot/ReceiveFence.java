package dev.ashlar.master.state.snapshot;

import dev.ashlar.master.state.protection.ReplicaRoles;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.ReadMeter;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Subtree;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.names.ScheduledNames;
import dev.ashlar.protocol.message.TreeCommand;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Prevents snapshots of a directory while a snapshot transfer into it is unfinished, because the
 * source never had that state. It is active while the transfer's marker snapshot exists.
 */
final class ReceiveFence {

  /** The longest that a receive may delay a scheduled snapshot, which covers other data too. */
  private static final Duration MAX_DELAY = Duration.ofHours(1);

  private static final int MAX_EXAMINED = 1_024;

  private ReceiveFence() {}

  static void created(Changes c, SnapshotRow snapshot) {
    if (snapshot.name().equals(ReceiveMarker.NAME)) {
      c.put(Table.RECEIVES.key(snapshot.directory()), new SnapshotRow.Ref(snapshot.id()));
      new ReplicaRoles(c).setReceiving(snapshot.directory(), true);
    }
  }

  static void deleted(Changes c, SnapshotRow snapshot) {
    if (snapshot.name().equals(ReceiveMarker.NAME)) {
      c.delete(Table.RECEIVES.key(snapshot.directory()));
      new ReplicaRoles(c).setReceiving(snapshot.directory(), false);
    }
  }

  /** Refuses a snapshot that would capture an unfinished receive. */
  static void check(Changes c, TreeCommand.CreateSnapshot m, @Nullable SnapshotRow replaced) {
    if (c.level() < OldLevel.RECEIVE_FENCE
        || isSafety(c, m.name())
        || m.name().equals(ReceiveMarker.NAME)
        || (replaced != null && replaced.name().equals(ReceiveMarker.NAME))) {
      return;
    }
    int levels = 0;
    for (long at = m.directory(); at != 0; at = UsageLedger.parent(c, at)) {
      Inodes.requireDepth(c, levels++);
      c.reads().count(1); // the name of the marker
      if (SnapshotRow.byName(c, at, ReceiveMarker.NAME) != null) {
        throw unfinished(c, at);
      }
    }
    if (m.name().startsWith(ScheduledNames.PREFIX)) {
      awaitCopyBelow(c, m.directory());
    }
  }

  /** Safety snapshots, taken before a restore or a receive, are exempt from the fence. */
  private static boolean isSafety(Tables t, String name) {
    return name.startsWith("before-")
        && (t.level() < OldLevel.BUCKET_HISTORY || SnapshotNames.isGenerated(name));
  }

  /** Delays a scheduled snapshot while a receive runs below it. Delay and search are bounded. */
  private static void awaitCopyBelow(Changes c, long directory) {
    ReadMeter meter = c.reads().separate(Changes.ENTRY_BUDGET);
    Subtree tree = Subtree.of(c, directory, meter);
    for (byte[] key : c.keys(Table.RECEIVES.key(), MAX_EXAMINED)) {
      long copy = Keys.number(key, 0);
      meter.count(1);
      if (meter.isExhausted()) {
        return;
      }
      if (tree.contains(copy)) {
        if (isOverdue(c, directory, copy, c.nowNs())) {
          return;
        }
        throw unfinished(c, copy);
      }
    }
  }

  /** Whether the transfer has taken too long, or the last scheduled snapshot is too old. */
  private static boolean isOverdue(Tables t, long directory, long copy, long nowNs) {
    Schedules.Row schedule = t.get(Schedules.Row.class, Table.SCHEDULES.key(directory, ""));
    SnapshotRow marker = SnapshotRow.byName(t, copy, ReceiveMarker.NAME);
    if (schedule == null || marker == null || nowNs - marker.createdNs() > MAX_DELAY.toNanos()) {
      return true;
    }
    return t
        .rows(SnapshotRow.Ref.class, Table.SNAPSHOT_NAMES.key(directory, ScheduledNames.PREFIX))
        .stream()
        .map(SnapshotRow.Ref::id)
        .max(Long::compare)
        .map(id -> SnapshotRow.byId(t, id))
        .filter(last ->
            Duration.ofNanos(nowNs - last.createdNs())
                    .minusMillis(schedule.everyMs())
                    .compareTo(MAX_DELAY)
                > 0)
        .isPresent();
  }

  private static Refusal unfinished(Tables t, long copy) {
    String path = Inodes.path(t, copy);
    return new Refusal(
        ErrorCode.CONFLICT,
        "A transfer into "
            + path
            + " has not finished, so the snapshot would have only a part of it: wait for it, or see 'ashlar health' if it was abandoned");
  }
}
