package dev.ashlar.master.state.snapshot;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Encoding;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.names.Retention;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.TreeCommand.ConfigureSchedule;
import dev.ashlar.protocol.message.TreeCommand.SetSchedule;
import java.util.List;

/** The snapshot schedules of directories and volumes. */
public final class Schedules {
  private static final int MAX_SCHEDULES = 4_096;

  /** The value of SCHEDULES at feature level 4. */
  private record Level4Row(long everyMs, int keep) {}

  /** The value of SCHEDULES at level 5, and later unless a limited credential has set it. */
  private record Level5Row(long everyMs, int keep, String retain, long lockMs, long volumeFile) {}

  /**
   * The value of SCHEDULES. Fields may only be appended.
   *
   * @param retain empty in a row of level 4
   * @param volumeFile the inode of the volume, so that a new volume of the same name does not
   *     inherit the schedule; or 0
   * @param limited whether a limited credential has set it, whose limits then bind its locks
   */
  public record Row(
      long everyMs, int keep, String retain, long lockMs, long volumeFile, boolean limited) {
    void store(Changes c, byte[] key) {
      c.put(key, limited ? this : new Level5Row(everyMs, keep, retain, lockMs, volumeFile));
    }

    boolean appliesTo(Tables t, long directory, String volume) {
      long present = volumeFile == 0 ? 0 : inodeOf(t, directory, volume);
      return present == 0 || present == volumeFile;
    }

    String retention() {
      return retain.isEmpty() ? Retention.NONE.toString() : retain;
    }
  }

  private Schedules() {}

  public static boolean any(Tables t) {
    return !t.keys(Table.SCHEDULES.key(), 1).isEmpty();
  }

  public static List<ConfigureSchedule> all(Tables t) {
    return t.all(Row.class, Table.SCHEDULES.key()).stream()
        .<ConfigureSchedule>mapMulti((found, all) -> {
          long directory = Keys.number(found.key(), 0);
          String volume = Keys.name(found.key(), 1);
          Row row = found.row();
          if (t.inode(directory) != null && row.appliesTo(t, directory, volume)) {
            all.accept(
                new ConfigureSchedule(
                    directory, volume, row.everyMs, row.keep, row.retention(), row.lockMs));
          }
        })
        .toList();
  }

  /** Whether a limited credential has set the schedule that a snapshot would belong to. */
  public static boolean isLimited(Tables t, long directory, String snapshot) {
    String volume = snapshot.substring(0, Math.max(0, snapshot.indexOf('@')));
    Row row = t.get(Row.class, Table.SCHEDULES.key(directory, volume));
    return row != null && row.limited;
  }

  private static long inodeOf(Tables t, long directory, String volume) {
    EntryRow entry = volume.isEmpty() ? null : t.entry(directory, volume);
    return entry == null ? 0 : entry.inode();
  }

  private static byte[] key(Changes c, long directory, String volume) {
    Inodes.directory(c, directory);
    if (!volume.isEmpty()
        && !(SnapshotNames.isValid(volume) && Inodes.isVolumeDirectory(c, directory))) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A schedule is for a directory, or for a volume in " + VolumeFiles.DIRECTORY);
    }
    return Table.SCHEDULES.key(directory, volume);
  }

  public static void set(Changes c, SetSchedule m) {
    Row old = c.get(Row.class, key(c, m.directory(), m.volume()));
    int keep = m.keep();
    if (old == null || !old.appliesTo(c, m.directory(), m.volume())) {
      // A 0.4.0 client renames a volume by setting the schedule that it listed under the old name.
      long file = inodeOf(c, m.directory(), m.volume());
      old =
          file == 0
              ? null
              : c.rows(Row.class, Table.SCHEDULES.key(m.directory())).stream()
                  .filter(row -> row.volumeFile == file)
                  .findFirst()
                  .orElse(null);
      keep = old == null ? keep : old.keep;
    }
    set(
        c,
        new ConfigureSchedule(
            m.directory(),
            m.volume(),
            m.everyMs(),
            keep,
            old == null ? Retention.NONE.toString() : old.retention(),
            old == null ? 0 : old.lockMs));
  }

  public static void set(Changes c, ConfigureSchedule m) {
    byte[] key = key(c, m.directory(), m.volume());
    if (m.everyMs() == 0) {
      c.delete(key);
      return;
    }
    String retain = check(m).toString();
    if (c.bytes(key) == null) {
      requireRoom(c);
    }
    if (c.level() < OldLevel.SCHEDULE_RETENTION) {
      c.put(key, new Level4Row(m.everyMs(), m.keep()));
    } else {
      Caller caller = c.caller();
      boolean limited =
          c.level() >= OldLevel.TENANT_GUARDS && caller != null && caller.isRestricted();
      new Row(
              m.everyMs(),
              m.keep(),
              retain,
              m.lockMs(),
              inodeOf(c, m.directory(), m.volume()),
              limited)
          .store(c, key);
    }
  }

  static void requireRoom(Tables t) {
    if (t.keys(Table.SCHEDULES.key(), MAX_SCHEDULES).size() == MAX_SCHEDULES) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "A cluster can have " + MAX_SCHEDULES + " schedules: remove one first");
    }
  }

  private static Retention check(ConfigureSchedule m) {
    if (m.everyMs() < SetSchedule.MIN_EVERY_MS || m.keep() < 1 || m.keep() > SetSchedule.MAX_KEEP) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A schedule needs an interval of at least 1 s, and keeps 1 to "
              + SetSchedule.MAX_KEEP
              + " snapshots");
    }
    Retention retention;
    try {
      retention = Retention.parse(m.retain());
    } catch (IllegalArgumentException e) {
      throw new Refusal(ErrorCode.INVALID, "The retention is not valid: " + e.getMessage());
    }
    long locked = Math.ceilDiv(m.lockMs(), m.everyMs());
    long kept =
        Math.max(m.keep(), locked + locked / 10)
            + retention.maxKept(); // a lock can end a tenth late
    if (kept > SetSchedule.MAX_KEEP) {
      throw new Refusal(
          ErrorCode.INVALID,
          "This schedule would keep up to "
              + kept
              + " snapshots, and the limit is "
              + SetSchedule.MAX_KEEP
              + ": choose a longer interval, a shorter lock, or fewer snapshots to keep");
    }
    return retention;
  }

  /** Removes the schedule of a volume, and returns its row; empty if it has none. */
  public static byte[] take(Changes c, long directory, String volume) {
    byte[] key = Table.SCHEDULES.key(directory, volume);
    Row row = c.get(Row.class, key);
    c.delete(key);
    return row != null && row.appliesTo(c, directory, volume)
        ? RecordCodec.encode(row)
        : new byte[0];
  }

  /** Gives a volume a schedule that was taken, or ends the one that an earlier volume has left. */
  public static void restore(Changes c, long directory, String volume, byte[] taken) {
    byte[] key = Table.SCHEDULES.key(directory, volume);
    c.delete(key);
    if (taken.length > 0) {
      requireRoom(c);
      Row row = Encoding.decode(Row.class, taken);
      new Row(
              row.everyMs,
              row.keep,
              row.retain,
              row.lockMs,
              inodeOf(c, directory, volume),
              row.limited)
          .store(c, key);
    }
  }

  /**
   * Passes the schedule of a volume on to the file that a rollback or a receive is about to rename
   * to it.
   *
   * @param replaced the file that has the name now, or 0
   */
  public static void beforeRename(
      Changes c, long directory, String name, long replaced, long file) {
    Row row = c.get(Row.class, Table.SCHEDULES.key(directory, name));
    if (row != null
        && row.volumeFile != 0
        && (replaced == 0 ? hasSnapshots(c, directory, name) : replaced == row.volumeFile)) {
      new Row(row.everyMs, row.keep, row.retain, row.lockMs, file, row.limited)
          .store(c, Table.SCHEDULES.key(directory, name));
    }
  }

  /** Whether a volume has snapshots. If so it was not removed, even if its file is missing. */
  private static boolean hasSnapshots(Tables t, long directory, String volume) {
    return !t.keys(Table.ENTRIES.key(directory, volume + "@"), 1).isEmpty();
  }
}
