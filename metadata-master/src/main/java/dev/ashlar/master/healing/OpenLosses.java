package dev.ashlar.master.healing;

import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Counts the chunks that have lost bytes and were salvaged, but whose loss no admin has accepted,
 * so that health can report them. The healing scans do not find them, because their groups need no
 * healing.
 *
 * @param files the inodes of some files that use them
 */
record OpenLosses(long chunks, List<Long> files) {
  private static final int MAX_COUNTED = 10_000;

  /** So many are checked for a file that uses them. The others count without that. */
  private static final int MAX_EXAMINED = 1_000;

  /**
   * @param scans by group. A scan from before a chunk's salvage still counts that chunk as lost, so
   *     it is left out here. Beyond the first {@link ScanTotals#lostChunks} of a group, a chunk
   *     counts twice until the next scan
   */
  static OpenLosses read(Tables t, Map<Long, GroupScan> scans) {
    List<byte[]> keys =
        t.keys(Table.OPEN_LOSSES.key(), MAX_COUNTED).stream()
            .filter(key -> {
              GroupScan scan = scans.get(Keys.number(key, 0));
              return scan == null || !scan.tally().lostChunks.contains(Keys.number(key, 1));
            })
            .toList();
    long unused = 0;
    Set<Long> files = new LinkedHashSet<>();
    for (byte[] key : keys.subList(0, Math.min(keys.size(), MAX_EXAMINED))) {
      int limit = Math.max(1, ScanTotals.MAX_LOST_INODES - files.size());
      var users = new Retention(t).users(Keys.number(key, 0), Keys.number(key, 1), limit);
      unused += users.isEmpty() ? 1 : 0;
      files.addAll(users);
    }
    return new OpenLosses(keys.size() - unused, List.copyOf(files));
  }
}
