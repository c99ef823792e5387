package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
class VolumeCleanerTest {
  private volatile long skippedNs;
  private volatile boolean cleanerHasBug;
  private final AtomicLong cleanerClockReads = new AtomicLong();
  private final World world = ShiftedWorld.of(this::nanoTime);

  private long nanoTime() {
    if (Thread.currentThread().getName().startsWith("volume-cleaner-")) {
      cleanerClockReads.incrementAndGet();
      if (cleanerHasBug
          && StackWalker.getInstance()
              .walk(frames -> frames.anyMatch(frame -> frame.getMethodName().equals("clean")))) {
        throw new IllegalStateException("planted");
      }
    }
    return System.nanoTime() + skippedNs;
  }

  @Test
  void cleanerSurvivesABugAndHealthReportsItWhileItLasts(@TempDir Path dir) throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty()) {
      cluster.start();
      try (AshlarFileSystem fs = cluster.connect()) {
        VolumeService gateway = new VolumeService(fs, world, "gateway", Duration.ofMinutes(1));
        VolumeRef name = new VolumeRef("v", "");
        gateway.create(name, 1 << 20, "");
        try (AttachedVolume volume = gateway.attach(name, () -> 32 << 20)) {
          cleanerHasBug = true;
          InProcessCluster.await("the warning", () -> !failingJobs(fs).isEmpty());
          assertEquals(
              List.of(
                  "The volume-cleaner job fails for v: unexpected error: java.lang.IllegalStateException: planted"),
              failingJobs(fs));

          cleanerHasBug = false;
          gateway.resize(name, 2 << 20, false); // the cleaner's thread follows that

          assertEquals(2 << 20, volume.size());
          InProcessCluster.await("the end of the warning", () -> failingJobs(fs).isEmpty());
        }
      }
    }
  }

  private static List<String> failingJobs(AshlarFileSystem fs) throws AshlarException {
    return fs.admin().health().reasons().stream()
        .filter(reason -> reason.code().equals("JOB_FAILING"))
        .map(reason -> reason.message().split("\\. ", 2)[0])
        .toList();
  }

  @Test
  void nothingMovesWhileAServerIsAway(@TempDir Path dir) throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty()) {
      cluster.start();
      try (AshlarFileSystem fs = cluster.connect()) {
        VolumeService volumes =
            new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofSeconds(30));
        VolumeRef name = new VolumeRef("v", "");
        byte[] ones = new byte[8 << 20];
        Arrays.fill(ones, (byte) 1);
        volumes.create(name, ones.length, "");
        try (AttachedVolume volume = volumes.attach(name, () -> 32 << 20)) {
          volume.write(0, ByteBuffer.wrap(ones));
          for (int at = 0; at < ones.length; at += 80 << 10) { // scattered, with 20 % of garbage
            volume.write(at, ByteBuffer.wrap(ones, 0, 16 << 10));
          }
        }
        long inode = volumes.identity(name);
        long before = fs.getattr(inode).size();
        cluster.stopServer(2);
        InProcessCluster.await(
            "its silence to show",
            () ->
                fs.admin().status().servers().stream()
                    .anyMatch(server -> server.silentMs() > 3_000));
        VolumeReclaimer cleaner = new VolumeReclaimer(fs, world);
        for (int i = 0; i < 5; i++) {
          cleaner.round();
          skippedNs = Duration.ofSeconds(30L * i).toNanos();
        }
        assertEquals(before, fs.getattr(inode).size());
        VolumeService gateway = new VolumeService(fs, world, "gateway", Duration.ofMinutes(1));
        try (AttachedVolume _ = gateway.attach(name, () -> 32 << 20)) {
          skippedNs = Duration.ofSeconds(135).toNanos(); // 15 s more make the volume idle
          InProcessCluster.await("many rounds of its cleaner", () -> cleanerClockReads.get() > 200);
        }
        assertTrue(fs.getattr(inode).size() < before + (1 << 20));

        cluster.startServer(2);
        InProcessCluster.await(
            "the work to resume",
            () -> {
              cleaner.round();
              return fs.getattr(inode).size() > before + ones.length;
            });
      }
    }
  }

  @Test
  @Tag("slow")
  void failureEndsSoonAfterTheDisksHaveReturned(@TempDir Path dir) throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty()) {
      cluster.start();
      try (AshlarFileSystem fs = cluster.connect()) {
        VolumeService volumes =
            new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofSeconds(30));
        VolumeRef snapshot = new VolumeRef("v", "s");
        VolumeRef name = new VolumeRef("v", "");
        volumes.create(name, 64 << 20, "");
        byte[] ones = new byte[2 << 20];
        Arrays.fill(ones, (byte) 1);
        try (AttachedVolume volume = volumes.attach(name, () -> 16 << 20)) {
          for (int i = 0; i < 2; i++) {
            volume.write(0, ByteBuffer.wrap(ones));
            volume.flush();
          }
        }
        volumes.snapshot(snapshot); // keeps the garbage
        VolumeReclaimer cleaner = new VolumeReclaimer(fs, world);
        cleaner.round();
        assertEquals(Map.of(), cleaner.failures());

        volumes.remove(snapshot);
        changeAllDisks(fs, AdminRequest.DiskChange.FAIL, "failed");
        cleaner.round();
        assertEquals(
            ErrorCode.DATA_LOST, ((AshlarException) cleaner.failures().get("volume v")).code());

        changeAllDisks(fs, AdminRequest.DiskChange.RESUME, "up");
        skippedNs = Duration.ofSeconds(30).toNanos();
        InProcessCluster.await(
            "the failure to end",
            () -> {
              cleaner.round();
              return cleaner.failures().isEmpty();
            });
      }
    }
  }

  private static void changeAllDisks(
      AshlarFileSystem fs, AdminRequest.DiskChange change, String state) throws AshlarException {
    for (Inventory.Disk disk : fs.admin().inventory().disks()) {
      fs.admin().administer(new AdminRequest.ChangeDisk(change, disk.id(), true));
    }
    InProcessCluster.await(
        "all disks to be " + state,
        () -> fs.admin().inventory().disks().stream().allMatch(disk -> disk.state().equals(state)));
  }
}
