package dev.ashlar.master.state.snapshot;

import dev.ashlar.master.state.snapshot.SafetySnapshots.Row;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.SafetyDetails;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.names.ScheduledNames;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/** Creates and removes {@link SafetySnapshots}. */
public record SafetySnapshotCommands(Changes c) {
  private static final int MAX_PER_DIRECTORY_AT_LEVEL_7 = 8;

  private static final int MAX_LEVELS_ABOVE = 64;

  private static final int MAX_FORMER_PATH = 1_024;

  private static final Duration LIFETIME = Duration.ofDays(7);

  public Message create(TreeCommand.CreateSafetySnapshot m) {
    if (m.name().equals(ReceiveMarker.NAME) || m.name().startsWith(ScheduledNames.PREFIX)) {
      throw new Refusal(ErrorCode.INVALID, "The name " + m.name() + " is reserved");
    }
    if (!c.has(FeatureLevel.PRIVATE_SAFETY_SNAPSHOTS)) {
      return createRow(m, displacedAtLevel7(m.directory()));
    }
    Caller caller = c.caller();
    String taker = caller != null && caller.isRestricted() ? caller.name() : "";
    long displaced = new SafetyLimits(c).makeRoom(m.directory(), taker, m.job());
    Message reply = createRow(m, 0);
    if (reply instanceof TreeReply.SnapshotPage page) {
      c.put(
          SafetyDetails.key(page.snapshots().getFirst().id()),
          new SafetyDetails(
              caller == null || caller.uid() == 0 ? m.uid() : caller.uid(),
              taker,
              m.deletedEntries(),
              m.lostBytes(),
              m.directory() == Attr.ROOT,
              "",
              m.job()));
      drop(displaced);
    }
    return reply;
  }

  private Message createRow(TreeCommand.CreateSafetySnapshot m, long replaced) {
    Message reply = new SnapshotCommands(c).createBeyondLimits(m.snapshot(replaced));
    if (reply instanceof TreeReply.SnapshotPage page) {
      long id = page.snapshots().getFirst().id();
      c.put(
          Table.SAFETY_SNAPSHOTS.key(m.directory(), id),
          new Row(id, c.nowNs() / 1_000_000 + LIFETIME.toMillis()));
    }
    return reply;
  }

  /** Replays the limits of feature level 7. Returns 0 if there is room. */
  private long displacedAtLevel7(long directory) {
    List<Row> earlier = SafetySnapshots.of(c, directory);
    long replaced = earlier.size() < MAX_PER_DIRECTORY_AT_LEVEL_7 ? 0 : mostOrdinary(earlier);
    if (replaced == 0 && SafetySnapshots.all(c).size() >= SafetySnapshots.MAX_IN_ALL) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "The cluster has "
              + SafetySnapshots.MAX_IN_ALL
              + " safety snapshots: remove some with 'ashlar snapshot rm'");
    }
    return replaced;
  }

  /** Chooses the older of the two snapshots that keep the most similar amounts of data. */
  private long mostOrdinary(List<Row> rows) {
    List<SnapshotRow> bySize =
        rows.subList(0, rows.size() - 1).stream()
            .filter(row -> SafetySnapshots.isRemovable(c, row))
            .map(row -> SafetySnapshots.snapshot(c, row))
            .sorted(Comparator.comparingLong(SnapshotRow::heldBytes))
            .toList();
    if (bySize.isEmpty()) {
      throw new Refusal(ErrorCode.TOO_LARGE, "All safety snapshots of this directory are in use");
    }
    long chosen = bySize.getFirst().id();
    double smallestRatio = Double.MAX_VALUE;
    for (int i = 1; i < bySize.size(); i++) {
      SnapshotRow smaller = bySize.get(i - 1);
      SnapshotRow larger = bySize.get(i);
      double ratio = (larger.heldBytes() + 1.0) / (smaller.heldBytes() + 1.0);
      if (ratio < smallestRatio) {
        smallestRatio = ratio;
        chosen = Math.min(smaller.id(), larger.id());
      }
    }
    return chosen;
  }

  /** Removes a snapshot, unless it is in use or no safety snapshot any more. */
  public void drop(long id) {
    SnapshotRow snapshot = SnapshotRow.byId(c, id);
    if (snapshot != null
        && SafetySnapshots.includes(c, snapshot)
        && SafetySnapshots.isRemovable(c, new Row(id, 0))) {
      new SnapshotCommands(c).delete(snapshot);
    }
  }

  /**
   * Call it before a directory is removed. If a newer snapshot above lets that be undone, those of
   * the directory stay, because only they have what was deleted earlier.
   */
  public void dropAll(long directory) {
    List<Row> rows = SafetySnapshots.of(c, directory);
    long above =
        rows.isEmpty() || !c.has(FeatureLevel.PRIVATE_SAFETY_SNAPSHOTS)
            ? 0
            : newestAbove(directory);
    String path = above == 0 ? "" : Inodes.path(c, directory);
    for (Row row : rows) {
      SnapshotRow snapshot = SafetySnapshots.snapshot(c, row);
      if (row.id() < above && path.length() <= MAX_FORMER_PATH) {
        c.put(
            SafetyDetails.key(row.id()),
            Objects.requireNonNull(SafetyDetails.of(c, snapshot)).withFormerPath(path));
      } else {
        new SnapshotCommands(c).delete(snapshot);
      }
    }
  }

  /** The id of the newest safety snapshot of the directories above, or 0. */
  private long newestAbove(long directory) {
    long newest = 0;
    long at = UsageLedger.parent(c, directory);
    for (int levels = 0; at != 0 && levels < MAX_LEVELS_ABOVE; levels++) {
      newest = SafetySnapshots.of(c, at).stream().mapToLong(Row::id).reduce(newest, Math::max);
      at = UsageLedger.parent(c, at);
    }
    return newest;
  }

  /** Makes a safety snapshot an ordinary one, within their limits. Ignores any other target. */
  void keep(Target target) {
    SnapshotRow snapshot = SnapshotRow.byName(c, target.directory(), target.name());
    if (snapshot != null && SafetySnapshots.includes(c, snapshot)) {
      new SnapshotCommands(c).requireRoom(snapshot.directory());
      SafetyDetails details = SafetyDetails.of(c, snapshot);
      if (details != null) {
        c.put(SafetyDetails.key(snapshot.id()), details); // one of level 7 has no row yet
      }
      SafetySnapshots.forget(c, snapshot);
    }
  }
}
