package dev.ashlar.chunkserver.store.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.drive.Medium;
import dev.ashlar.chunkserver.store.io.HardDiskProbe.Verdict;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class HardDiskProbeTest {
  private int syncs;

  /** The times are pairs of a growing and an overwriting sync, one for each round. */
  private Verdict judge(Medium medium, String type, long... ms) throws IOException {
    syncs = 0;
    return HardDiskProbe.judge(
        medium,
        new Mount("/", type, "", "/"),
        page -> ms[Math.min(page / 5 * 2, ms.length - 2) + syncs++ % 2] * 1_000_000);
  }

  @Test
  void disturbedRoundsDoNotHideAHardDisk() throws IOException {
    assertEquals(Verdict.HARD_DISK, judge(Medium.UNKNOWN, "ext4", 26, 19, 16, 8, 26, 19));
    assertEquals(30, syncs);
  }

  @Test
  void growingCostsOneMoreRotationOnXfsAndNoneWithCopyOnWrite() throws IOException {
    assertEquals(Verdict.HARD_DISK, judge(Medium.UNKNOWN, "xfs", 16, 8));
    assertEquals(Verdict.HARD_DISK, judge(Medium.UNKNOWN, "btrfs", 24, 24));
    assertEquals(Verdict.OTHER, judge(Medium.UNKNOWN, "xfs", 8, 4));
    assertFalse(new Mount("/", "zfs", "", "/").overwritesInPlace());
  }

  @Test
  void quickSyncDecidesAtOnce() throws IOException {
    assertEquals(Verdict.OTHER, judge(Medium.UNKNOWN, "ext4", 30, 1));
    assertEquals(2, syncs);
  }

  @Test
  void physicalDriveIsBelievedUnlessItSyncsFasterThanItTurns() throws IOException {
    assertEquals(Verdict.HARD_DISK, judge(Medium.ROTATING, "ext4", 9, 8));
    assertEquals(Verdict.IMPOSSIBLY_FAST, judge(Medium.ROTATING, "ext4", 2, 1));
    assertEquals(Verdict.OTHER, judge(Medium.SOLID_STATE, "ext4", 30, 8));
  }

  @Test
  void probeEndsAfterASecond() throws IOException {
    assertEquals(Verdict.OTHER, judge(Medium.UNKNOWN, "ext4", 9, 5));
    assertTrue(syncs < 150, syncs + " syncs");
    assertEquals(Verdict.HARD_DISK, judge(Medium.UNKNOWN, "ext4", 2_400, 800));
    assertEquals(2, syncs);
  }

  @Test
  void verdictIsKnownOnceTheDiskIsOpen(@TempDir Path dir) throws IOException {
    try (RealDiskIo io = new RealDiskIo(dir)) {
      assertNotNull(io.isHardDisk());
      assertEquals(0, dir.toFile().list().length);
    }
  }
}
