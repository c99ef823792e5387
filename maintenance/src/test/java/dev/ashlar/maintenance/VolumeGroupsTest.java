package dev.ashlar.maintenance;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class VolumeGroupsTest {
  @Test
  void disksOfAGuestStayInOneGroup() {
    List<String> volumes =
        IntStream.range(0, 300)
            .mapToObj(i -> "vm-%d-disk-%d".formatted(100 + i / 3, i % 3))
            .toList();
    for (String volume : volumes) {
      List<String> group = VolumeGroups.groupOf(volume, volumes, 64);
      assertTrue(group.size() <= 64 && group.contains(volume));
      assertTrue(group.getFirst().endsWith("disk-0") && group.getLast().endsWith("disk-2"));
      assertEquals(group, VolumeGroups.groupOf(group.getFirst(), volumes, 64));
    }
  }
}
