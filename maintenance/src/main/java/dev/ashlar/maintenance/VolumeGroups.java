package dev.ashlar.maintenance;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Divides the volumes whose schedules have the same interval into groups, whose snapshots are taken
 * at one moment.
 */
final class VolumeGroups {
  private VolumeGroups() {}

  /**
   * The group of one volume. A list that is too long for one snapshot is cut between the names that
   * have the least in common, which keeps the disks of a guest together.
   *
   * @param sorted all volumes with that interval, including this one
   */
  static List<String> groupOf(String volume, List<String> sorted, int maxSize) {
    List<String> group = sorted;
    while (group.size() > maxSize) {
      int cut = bestCut(group);
      group =
          volume.compareTo(group.get(cut)) < 0
              ? group.subList(0, cut)
              : group.subList(cut, group.size());
    }
    return group;
  }

  /** Of equally good cuts, that nearest to the middle. */
  private static int bestCut(List<String> names) {
    return IntStream.range(1, names.size())
        .boxed()
        .min(
            Comparator.<Integer>comparingInt(at ->
                    Arrays.mismatch(names.get(at - 1).toCharArray(), names.get(at).toCharArray()))
                .thenComparingInt(at -> Math.abs(names.size() - 2 * at)))
        .orElseThrow();
  }
}
