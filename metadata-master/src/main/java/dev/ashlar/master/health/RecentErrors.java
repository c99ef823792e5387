package dev.ashlar.master.health;

import dev.ashlar.master.state.table.DiskErrorRow;
import java.time.Duration;
import java.util.List;

/** The errors of a disk within the last {@link #WINDOW}, and the verdicts that follow from them. */
public record RecentErrors(int episodes, long damagedBlocks) {
  public static final Duration WINDOW = Duration.ofDays(30);
  static final int MANY_EPISODES = 3;
  private static final int MANY_BLOCKS = 10;

  public static RecentErrors of(DiskErrorRow row, long nowMs) {
    List<DiskErrorRow.Episode> recent =
        row.episodes().stream()
            .filter(episode -> Math.abs(nowMs - episode.startMs()) < WINDOW.toMillis())
            .toList();
    return new RecentErrors(
        recent.size(), recent.stream().mapToLong(DiskErrorRow.Episode::damagedBlocks).sum());
  }

  /** Whether health names the disk. */
  public boolean recur() {
    return episodes >= MANY_EPISODES || keepDamagingData();
  }

  /** Whether the disk should get no new data. */
  public boolean keepDamagingData() {
    return damagedBlocks >= MANY_BLOCKS;
  }
}
