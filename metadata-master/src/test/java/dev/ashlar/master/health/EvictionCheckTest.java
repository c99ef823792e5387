package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.ClusterStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class EvictionCheckTest {
  /** The servers that fail the probe. Each has one disk, in the given state. */
  private static List<String> failing(Set<String> indispensable, String... states) {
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
            1, "mirror-3", "", "", 1, List.of(), servers, disks, List.of(), null, null, 0, 0, 0);
    EvictionCheck check = new EvictionCheck(status, _ -> false, indispensable);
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
