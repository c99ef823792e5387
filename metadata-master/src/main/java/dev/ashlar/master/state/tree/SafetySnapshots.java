package dev.ashlar.master.state.tree;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.SafetyDetails;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Tables;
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
import dev.ashlar.protocol.message.TreeRequest;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/**
 * The snapshots that let a user undo a deletion. They must never be in the way: they count against
 * no limit of the others, {@link TreeRequest.ListSnapshots} leaves them out, and they keep no
 * directory from being removed. The leader removes them when they are old or their space is needed.
 * A lock or a named hold turns one into an ordinary snapshot.
 */
public record SafetySnapshots(Changes c) {
  public static final int MAX_PER_DIRECTORY = 256;
  private static final int MAX_PER_DIRECTORY_AT_LEVEL_7 = 8;
  public static final int MAX_IN_ALL = 1_024;
  private static final int MAX_LEVELS_ABOVE = 64;
  private static final int MAX_FORMER_PATH = 1_024;
  private static final Duration LIFETIME = Duration.ofDays(7);

  /** The value of SAFETY_SNAPSHOTS. */
  public record Row(long id, long expiresMs) {}

  /** Those of the whole cluster, the oldest first. */
  public static List<Row> all(Tables t) {
    return t.rows(Row.class, Table.SAFETY_SNAPSHOTS.key()).stream()
        .sorted(Comparator.comparingLong(Row::id))
        .toList();
  }

  /** Those of one directory, the oldest first. */
  public static List<Row> of(Tables t, long directory) {
    return t.rows(Row.class, Table.SAFETY_SNAPSHOTS.key(directory));
  }

  /** The data that only safety snapshots keep, as far as it has been counted. */
  public static long heldBytes(Tables t) {
    return all(t).stream().mapToLong(row -> snapshot(t, row).heldBytes()).sum();
  }

  public static boolean includes(Tables t, SnapshotRow snapshot) {
    return t.bytes(key(snapshot)) != null;
  }

  private static byte[] key(SnapshotRow snapshot) {
    return Table.SAFETY_SNAPSHOTS.key(snapshot.directory(), snapshot.id());
  }

  /** Whether the cluster has at least so many ordinary snapshots. */
  public static boolean hasOthers(Tables t, int count) {
    int total = SnapshotRow.head(t).count();
    return total >= count && total - all(t).size() >= count;
  }

  /** Whether a directory has at least so many ordinary snapshots. */
  static boolean hasOthers(Tables t, long directory, int count) {
    int total = t.keys(Table.SNAPSHOT_NAMES.key(directory), count + MAX_PER_DIRECTORY).size();
    return total >= count && total - of(t, directory).size() >= count;
  }

  /** Whether a directory has a snapshot that cannot go with it. */
  public static boolean blockRemoval(Tables t, long directory) {
    return SnapshotRow.anyOf(t, directory)
        && (hasOthers(t, directory, 1)
            || !of(t, directory).stream().allMatch(row -> isRemovable(t, row)));
  }

  /** Whether a name belongs to a safety snapshot that a user owns. */
  public static boolean isOwnedBy(Tables t, long directory, String name, int uid) {
    SnapshotRow snapshot = SnapshotRow.byName(t, directory, name);
    SafetyDetails details =
        snapshot != null && includes(t, snapshot) ? SafetyDetails.of(t, snapshot) : null;
    return details != null && details.uid() == uid;
  }

  /** A restore or a transfer holds the snapshot that it reads. */
  public static boolean isRemovable(Tables t, Row row) {
    SnapshotRow snapshot = snapshot(t, row);
    return ProtectionRow.of(t, new Target(snapshot.directory(), snapshot.name())).holds().isEmpty();
  }

  public static SnapshotRow snapshot(Tables t, Row row) {
    return Objects.requireNonNull(SnapshotRow.byId(t, row.id));
  }

  Message create(TreeCommand.CreateSafetySnapshot m) {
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
    List<Row> earlier = of(c, directory);
    long replaced = earlier.size() < MAX_PER_DIRECTORY_AT_LEVEL_7 ? 0 : mostOrdinary(earlier);
    if (replaced == 0 && all(c).size() >= MAX_IN_ALL) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "The cluster has "
              + MAX_IN_ALL
              + " safety snapshots: remove some with 'ashlar snapshot rm'");
    }
    return replaced;
  }

  /** Chooses the older of the two snapshots that keep the most similar amounts of data. */
  private long mostOrdinary(List<Row> rows) {
    List<SnapshotRow> bySize =
        rows.subList(0, rows.size() - 1).stream()
            .filter(row -> isRemovable(c, row))
            .map(row -> snapshot(c, row))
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
    if (snapshot != null && includes(c, snapshot) && isRemovable(c, new Row(id, 0))) {
      new SnapshotCommands(c).delete(snapshot);
    }
  }

  /**
   * Call it before a directory is removed. If a newer snapshot above lets that be undone, those of
   * the directory stay, because only they have what was deleted earlier.
   */
  public void dropAll(long directory) {
    List<Row> rows = of(c, directory);
    long above =
        rows.isEmpty() || !c.has(FeatureLevel.PRIVATE_SAFETY_SNAPSHOTS)
            ? 0
            : newestAbove(directory);
    String path = above == 0 ? "" : Inodes.path(c, directory);
    for (Row row : rows) {
      SnapshotRow snapshot = snapshot(c, row);
      if (row.id < above && path.length() <= MAX_FORMER_PATH) {
        c.put(
            SafetyDetails.key(row.id),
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
      newest = of(c, at).stream().mapToLong(Row::id).reduce(newest, Math::max);
      at = UsageLedger.parent(c, at);
    }
    return newest;
  }

  /** Makes a safety snapshot an ordinary one, within their limits. Ignores any other target. */
  void keep(Target target) {
    SnapshotRow snapshot = SnapshotRow.byName(c, target.directory(), target.name());
    if (snapshot != null && includes(c, snapshot)) {
      new SnapshotCommands(c).requireRoom(snapshot.directory());
      SafetyDetails details = SafetyDetails.of(c, snapshot);
      if (details != null) {
        c.put(SafetyDetails.key(snapshot.id()), details); // one of level 7 has no row yet
      }
      forget(snapshot);
    }
  }

  void forget(SnapshotRow snapshot) {
    if (includes(c, snapshot)) {
      c.delete(key(snapshot));
    }
  }
}
