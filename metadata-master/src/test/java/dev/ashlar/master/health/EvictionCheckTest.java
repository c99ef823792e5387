package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.ClusterStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class EvictionCheckTest {
  /** The servers that fail the probe. Each has one disk, in the given state. */
  private static List<String> failing(Set<String> indispensable, String... states) {
    return failing(List.of(), false, indispensable, states);
  }

  private static List<String> failing(
      List<ClusterStatus.Group> groups,
      boolean singleCopies,
      Set<String> indispensable,
      String... states) {
    List<ClusterStatus.Server> servers = new ArrayList<>();
    List<ClusterStatus.Disk> disks = new ArrayList<>();
    for (int i = 0; i < states.length; i++) {
      servers.add(
          new ClusterStatus.Server(
              "s" + i, "", "", states[i].equals("down") ? "down" : "up", 0, 1));
      disks.add(new ClusterStatus.Disk(i, "s" + i, "", states[i], 0, 0, 0, 0, ""));
    }
    var status =
        new ClusterStatus(
            1, "mirror-3", "", "", 1, List.of(), servers, disks, groups, null, null, 0, 0, 0);
    EvictionCheck check = new EvictionCheck(status, _ -> false, indispensable, singleCopies);
    return servers.stream()
        .map(ClusterStatus.Server::name)
        .filter(name -> !check.obstacle(name).isEmpty())
        .toList();
  }

  @Test
  void failedDiskHoldsNothingBackOnceEveryServerMayStop() {
    assertEquals(List.of(), failing(Set.of(), "failed", "up", "up", "up"));
  }

  @Test
  void singleCopiesHoldBackTheirServersUntilTheyAreAcknowledged() {
    List<ClusterStatus.Group> groups =
        LongStream.range(0, 3)
            .mapToObj(disk ->
                new ClusterStatus.Group(
                    disk, "mirror-1", 1, new long[] {disk}, new long[1], 0, 0, disk))
            .toList();
    assertEquals(List.of("s0"), failing(groups, true, Set.of(), "up", "up", "up"));
    assertEquals(List.of(), failing(groups, false, Set.of(), "up", "up", "up"));
  }

  @Test
  void writesNeedTwoDisks() {
    assertEquals(List.of("s0"), failing(Set.of(), "failed", "up", "up"));
  }

  @Test
  void serverWithoutAPodCannotHoldBackEvictions() {
    assertEquals(List.of("s0", "s1", "s2"), failing(Set.of("s1", "s2"), "down", "up", "up"));
  }

  @Test
  void indispensableServerIsHeldBackDespiteItsFailedDisk() {
    assertEquals(List.of("s3"), failing(Set.of("s0"), "failed", "up", "up", "up"));
  }
}
