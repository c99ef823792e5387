package dev.ashlar.csi;

import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.AshlarException;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Checks and grows the ext4 file system of a mapped volume. */
record Ext4(BlockStorage blocks, Id id, String device) {
  private static final Duration TIMEOUT = Duration.ofDays(1);
  private static final int CAP_SYS_RESOURCE = 24;
  private static final int E2FSCK_CORRECTED = 1;
  private static final int GROUP_DESCRIPTOR_BYTES = 64;

  /** ext4 leaves a last block group unused if it is very small. */
  private static final long MIN_GROWTH_BYTES = 4 << 20;

  /** Growing writes less than this fraction of the added size. */
  private static final int METADATA_DIVISOR = 1024;

  /**
   * Replays the journal, and repairs what errors have left. Without the right to grow a mounted
   * ext4, this grows it too. That is not journaled, so a snapshot protects it.
   */
  void prepare() throws IOException, InterruptedException {
    Id snapshot = id.at(Storage.TEMPORARY_SNAPSHOT + "growth");
    try {
      check("-p");
      blocks.deleteSnapshot(snapshot);
      long growth = canGrowMounted() ? 0 : unusedBytes();
      if (growth >= MIN_GROWTH_BYTES && blocks.freeBytes(id) > growth / METADATA_DIVISOR) {
        check("-fp");
        blocks.createSnapshot(snapshot);
        growUnmounted(growth);
        blocks.deleteSnapshot(snapshot);
      }
    } catch (IOException e) {
      if (e instanceof AshlarException || !blocks.snapshots(id).containsKey(snapshot.snapshot())) {
        throw e;
      }
      throw new IOException(
          "Growing "
              + id
              + " did not finish. Stop its pod, and run 'ashlar volume rollback "
              + snapshot.volumeName()
              + "' instead of a repair. The cause: "
              + e.getMessage(),
          e);
    }
  }

  private void check(String options) throws IOException, InterruptedException {
    Programs.Result check = Programs.run(List.of("e2fsck", options, device), TIMEOUT);
    if (check.exitCode() > E2FSCK_CORRECTED) {
      throw new IOException(
          "e2fsck cannot repair "
              + id
              + " by itself. Take a snapshot, and run 'e2fsck "
              + device
              + "' on this node: "
              + check.output()
              + " "
              + check.errors());
    }
  }

  private void growUnmounted(long growth) throws IOException, InterruptedException {
    long blockBytes = field("Block size");
    long reservedGroups = field("Reserved GDT blocks") * blockBytes / GROUP_DESCRIPTOR_BYTES;
    if (growth > reservedGroups * field("Blocks per group") * blockBytes) {
      // resize2fs 1.47.0 can destroy the root directory when it outgrows this inode.
      var _ = Programs.output("tune2fs", "-O", "^resize_inode", device);
      check("-fy");
    }
    var _ = Programs.run(List.of("resize2fs", device), TIMEOUT).checked("resize2fs");
  }

  /** See {@link FileSystems#grow}. */
  Optional<String> growMounted() throws IOException, InterruptedException {
    if (canGrowMounted()) {
      var _ = Programs.output("resize2fs", device);
    } else if (unusedBytes() >= MIN_GROWTH_BYTES) {
      return Optional.of(
          "Without CAP_SYS_RESOURCE, ext4 grows only when it is mounted again, and if the cluster has space: restart the pod");
    }
    return Optional.empty();
  }

  private static boolean canGrowMounted() throws IOException {
    return Files.readAllLines(Path.of("/proc/self/status")).stream()
        .filter(line -> line.startsWith("CapEff:"))
        .anyMatch(line -> new BigInteger(line.substring(7).strip(), 16).testBit(CAP_SYS_RESOURCE));
  }

  private long unusedBytes() throws IOException, InterruptedException {
    return Long.parseLong(Programs.output("blockdev", "--getsize64", device))
        - field("Block count") * field("Block size");
  }

  /** A number in the superblock; 0 if it is absent. */
  private long field(String name) throws IOException, InterruptedException {
    return Programs.output("env", "LC_ALL=C", "dumpe2fs", "-h", device)
        .lines()
        .filter(line -> line.matches(name + ": +\\d+"))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
        .sum();
  }
}
