package dev.ashlar.csi;

import dev.ashlar.linux.ProcFs;
import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Checks and grows the ext4 file system of a mapped volume. */
record Ext4(BlockStorage blocks, Id id, String device) {
  private static final Duration TIMEOUT = Duration.ofDays(1);
  private static final int CAP_SYS_RESOURCE = 24;
  private static final int E2FSCK_CORRECTED = 1;
  private static final int GROUP_DESCRIPTOR_BYTES = 64;

  /** The bitmaps and the superblock of a block group, and the data that makes it worth adding. */
  private static final int MIN_GROUP_BLOCKS = 64;

  /** Growing writes less than this fraction of the added size. */
  private static final int METADATA_DIVISOR = 1024;

  /**
   * Replays the journal and repairs errors. Without CAP_SYS_RESOURCE, this also grows the file
   * system. An offline resize is not journaled, so a snapshot protects it.
   */
  void prepare() throws IOException {
    Id snapshot = snapshot();
    try {
      check("-p");
      blocks.deleteSnapshot(snapshot);
      long growth = canGrowMounted() ? 0 : unusedBytes();
      if (growth > 0 && blocks.freeBytes(id) > growth / METADATA_DIVISOR) {
        check("-fp");
        blocks.createSnapshot(snapshot);
        growUnmounted(growth);
        blocks.deleteSnapshot(snapshot);
      }
    } catch (IOException e) {
      if (!(e instanceof AshlarException)) {
        requireFinishedGrowth(String.valueOf(e.getMessage()));
      }
      throw e;
    }
  }

  private Id snapshot() {
    return id.at(Storage.GROWTH_SNAPSHOT);
  }

  /** Explains damage. A fenced node can leave an old snapshot, so the advice discards nothing. */
  void requireFinishedGrowth(String damage) throws IOException {
    Instant taken = blocks.snapshots(id).get(snapshot().snapshot());
    if (taken != null) {
      throw new IOException(
          "A resize of "
              + id
              + " that began at "
              + taken
              + " did not finish. If nothing has written to it since, stop its pod and run "
              + ShellWords.command("ashlar volume snapshot restore %s", snapshot().volumeName())
              + ". Otherwise: "
              + damage);
    }
  }

  private void check(String options) throws IOException {
    Programs.Result check = Programs.run(List.of("e2fsck", options, device), TIMEOUT);
    if (check.exitCode() > E2FSCK_CORRECTED) {
      throw new IOException(
          "e2fsck cannot repair "
              + id
              + " by itself. Take a snapshot, and run "
              + ShellWords.command("e2fsck %s", device)
              + " on this node: "
              + check.output()
              + " "
              + check.errors());
    }
  }

  private void growUnmounted(long growth) throws IOException {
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
  Optional<String> growMounted() throws IOException {
    if (canGrowMounted()) {
      var _ = Programs.output("resize2fs", device);
    } else if (unusedBytes() > 0) {
      return Optional.of(
          "Without CAP_SYS_RESOURCE, ext4 grows only when it is mounted again, and if the cluster has space: restart the pod");
    }
    return Optional.empty();
  }

  private static boolean canGrowMounted() {
    return ProcFs.words(Path.of("/proc/self/status"), "CapEff:")
        .anyMatch(mask -> new BigInteger(mask, 16).testBit(CAP_SYS_RESOURCE));
  }

  /** Returns 0 for a remainder that is too small for the metadata of another block group. */
  private long unusedBytes() throws IOException {
    long blockBytes = field("Block size");
    long count = field("Block count");
    long unused =
        Long.parseLong(Programs.output("blockdev", "--getsize64", device)) / blockBytes - count;
    long descriptors = count / field("Blocks per group") * GROUP_DESCRIPTOR_BYTES / blockBytes;
    long overhead = descriptors + field("Reserved GDT blocks") + field("Inode blocks per group");
    return unused < overhead + MIN_GROUP_BLOCKS ? 0 : unused * blockBytes;
  }

  /** A number in the superblock; 0 if it is absent. */
  private long field(String name) throws IOException {
    return Programs.output("env", "LC_ALL=C", "dumpe2fs", "-h", device)
        .lines()
        .filter(line -> line.matches(name + ": +\\d+"))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
        .sum();
  }
}
