package dev.ashlar.cli.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.Inventory;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ReplacedDisksTest {
  private static Inventory.Disk disk(String path, String state, String mode, long blocks) {
    return new Inventory.Disk("id", "host1", path, state, mode, 0, 0, blocks, "", null);
  }

  @Test
  void onlyDisksThatStillNeedAReplacementAreShownAsFailed() {
    List<Inventory.Disk> disks =
        List.of(
            disk("/a", "failed", "active", 0),
            disk("/a", "up", "active", 9),
            disk("/b", "failed", "active", 3),
            disk("/b", "up", "active", 6),
            disk("/c", "failed", "removed", 0),
            disk("/d", "failed", "active", 0),
            disk("/e", "down", "removed", 0),
            disk("/e", "failed", "active", 0));
    assertEquals(
        List.of("/a up", "/b replaced", "/b up", "/d failed", "/e down", "/e failed"),
        ReplacedDisks.forTable(disks).stream().map(d -> d.path() + " " + d.state()).toList());
  }
}
