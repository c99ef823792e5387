package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Keys.Table;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The source of a <i>frozen file</i>, which is a read-only file without extents of its own, such as
 * a new snapshot of a volume. It shows the extents of one version of another file. That version
 * stays readable for as long as this row exists. Fields may only be appended.
 *
 * @param inode the file that has the extents, which may be deleted
 * @param until the first version of the frozen file that has its own extents; 0 if there is none
 */
public record Origin(long inode, long version, long until) {
  /** The most frozen files of one file. Each slows down its reclamation. */
  public static final int MAX_KEEPERS = 4_096;

  /** A frozen file, and the version of its origin. */
  public record Keeper(long file, long version) {}

  /** The origin of a file, also if only its earlier versions have it. */
  public static @Nullable Origin of(Tables t, long file) {
    return t.get(Origin.class, Table.ORIGINS.key(file));
  }

  /** Returns null if this version of the file has its own extents. */
  public static @Nullable Origin of(Tables t, long file, long version) {
    Origin origin = of(t, file);
    return origin != null && origin.life().belongsTo(version) ? origin : null;
  }

  /** Whether the latest version of a file has an origin. */
  public static boolean isFrozen(Tables t, long file) {
    Origin origin = of(t, file);
    return origin != null && origin.until == 0;
  }

  /** Returns null unless only earlier versions of the file have an origin. */
  public static @Nullable Origin replaced(Tables t, long file) {
    Origin origin = of(t, file);
    return origin != null && origin.until != 0 ? origin : null;
  }

  public static boolean any(Tables t) {
    return !t.keys(Table.ORIGINS.key(), 1).isEmpty();
  }

  /** All frozen files that keep a version of a file, ordered by that version. */
  public static List<Keeper> keepers(Tables t, long inode) {
    return keepers(t, inode, 0, Long.MAX_VALUE, MAX_KEEPERS);
  }

  /** Up to {@code limit} frozen files that have an extent of a file. */
  public static List<Keeper> keepers(Tables t, long inode, ExtentRow extent, int limit) {
    long end = extent.isCurrent() ? Long.MAX_VALUE : extent.died();
    return keepers(t, inode, extent.born(), end, limit);
  }

  private static List<Keeper> keepers(Tables t, long inode, long from, long to, int limit) {
    return t
        .keysBetween(
            Table.KEPT_VERSIONS.key(inode, from), Table.KEPT_VERSIONS.key(inode, to), limit)
        .stream()
        .map(key -> new Keeper(Keys.number(key, 2), Keys.number(key, 1)))
        .toList();
  }

  /** Whether a frozen file keeps any version of a file. */
  public static boolean isKept(Tables t, long inode) {
    return !t.keys(Table.KEPT_VERSIONS.key(inode), 1).isEmpty();
  }

  /** An empty extent that belongs to the versions of the frozen file that have this origin. */
  public ExtentRow life() {
    return new ExtentRow(0, 0, 0, 0, 0, 0, until);
  }

  public void store(RowChanges c, long file) {
    c.put(Table.ORIGINS.key(file), this);
    c.put(Table.KEPT_VERSIONS.key(inode, version, file), new byte[0]);
  }
}
