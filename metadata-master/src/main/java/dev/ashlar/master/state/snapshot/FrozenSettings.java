package dev.ashlar.master.state.snapshot;

import dev.ashlar.master.state.quota.QuotaTable;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Encoding;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Subtree;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** The quotas and schedules that directories had in a snapshot. */
public final class FrozenSettings {
  private static final int PAGE = TreeRequest.PAGE / 10;

  private FrozenSettings() {}

  /**
   * Answers {@link TreeRequest.ListFrozenSettings}.
   *
   * @param characters the page ends once its paths are this long
   */
  public static TreeReply.FrozenSettingsPage page(Subtree tree, long after, int characters) {
    Tables t = tree.tables();
    List<Long> directories =
        Stream.of(Table.QUOTAS, Table.SCHEDULES)
            .flatMap(
                table -> t.keysFrom(table.key(), table.key(Math.max(0, after) + 1), PAGE).stream())
            .map(key -> Keys.number(key, 0))
            .sorted()
            .limit(PAGE)
            .toList();
    List<TreeReply.FrozenSettings> found = new ArrayList<>();
    long left = characters;
    for (long directory : directories.stream().distinct().toList()) {
      String path = tree.path(directory);
      if (path != null) {
        QuotaTable.Row quota =
            t.getOrDefault(
                QuotaTable.Row.class, Table.QUOTAS.key(directory), new QuotaTable.Row(0, 0));
        found.add(
            new TreeReply.FrozenSettings(
                tree.id(directory),
                path,
                quota.maxBytes(),
                quota.maxFiles(),
                t.bytes(Table.SCHEDULES.key(directory, "")) != null));
        left -= path.length();
      }
      if (left < 0) {
        return new TreeReply.FrozenSettingsPage(found, directory);
      }
    }
    return new TreeReply.FrozenSettingsPage(
        found, directories.size() < PAGE ? 0 : directories.getLast());
  }

  /** Restores a schedule with all its settings. Never replaces one, which could lower retention. */
  public static MasterReply restoreSchedule(Changes c, TreeCommand.RestoreSchedule m) {
    Inodes.directory(c, m.directory());
    byte[] key = Table.SCHEDULES.key(m.directory(), "");
    if (c.bytes(key) != null) {
      throw new Refusal(
          ErrorCode.EXISTS, Inodes.path(c, m.directory()) + " has a schedule already");
    }
    SnapshotRow snapshot = SnapshotRow.bySlot(c, SnapshotIds.slot(m.frozen()));
    Subtree tree = snapshot == null ? null : Subtree.of(c, snapshot, snapshot.directory());
    long old = SnapshotIds.inode(m.frozen());
    byte[] row =
        tree == null || !tree.contains(old)
            ? null
            : tree.tables().bytes(Table.SCHEDULES.key(old, ""));
    if (row == null) {
      throw new Refusal(
          ErrorCode.NOT_FOUND,
          "The snapshot is gone, or has no schedule for " + Inodes.path(c, m.directory()));
    }
    Caller caller = c.caller();
    if (caller != null
        && caller.isRestricted()
        && Encoding.decode(Schedules.Row.class, row).lockMs() != 0) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          "it locks its snapshots, so limited credentials must set it with 'ashlar snapshot schedule'");
    }
    Schedules.requireRoom(c);
    c.put(key, row);
    return new MasterReply.Done();
  }
}
