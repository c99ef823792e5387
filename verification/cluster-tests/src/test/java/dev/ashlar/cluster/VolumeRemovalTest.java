package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Races the removal of a volume against a snapshot of it. */
@Tag("slow")
class VolumeRemovalTest {
  private static final VolumeRef VOLUME = new VolumeRef("v", "");
  private static final VolumeRef SNAPSHOT = new VolumeRef("v", "s");

  @Test
  void aSnapshotThatOverlapsTheRemovalIsNeverLeftWithoutItsVolume(@TempDir Path dir)
      throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3);
        ExecutorService thread = Executors.newSingleThreadExecutor()) {
      cluster.start();
      try (AshlarFileSystem fs = cluster.connect()) {
        VolumeService volumes =
            new VolumeService(fs, RealWorld.INSTANCE, "the test", Duration.ofSeconds(30));
        for (int round = 0; round < 60; round++) {
          volumes.create(VOLUME, 1 << 20, "");
          volumes.schedule(VOLUME, Duration.ofDays(1), 1);
          Future<Boolean> removal =
              thread.submit(() -> succeeds(() -> volumes.remove(VOLUME), ErrorCode.NOT_EMPTY));
          for (int i = 0; i < round; i++) { // varies the overlap
            var _ = fs.statfs();
          }
          boolean taken =
              succeeds(() -> volumes.snapshot(SNAPSHOT), ErrorCode.NOT_FOUND, ErrorCode.CONFLICT);
          List<VolumeRef> expected = new ArrayList<>();
          if (!removal.get(2, TimeUnit.MINUTES) || taken) {
            expected.add(VOLUME);
          }
          if (taken) {
            expected.add(SNAPSHOT);
          }
          assertEquals(
              expected.stream().map(VolumeRef::toString).toList(),
              fs.readdir(fs.resolve("/.volumes").attr().inode(), "", 10).entries().stream()
                  .map(MasterReply.Entry::name)
                  .filter(name -> !name.equals("busy"))
                  .toList());
          assertEquals(expected.isEmpty(), fs.snapshots().schedules().isEmpty(), "the schedule");
          for (VolumeRef name : expected.reversed()) {
            volumes.remove(name);
          }
        }
      }
    }
  }

  private interface Call {
    void run() throws AshlarException;
  }

  private static boolean succeeds(Call call, ErrorCode... refusals) {
    try {
      call.run();
      return true;
    } catch (AshlarException e) {
      assertTrue(List.of(refusals).contains(e.code()), e.getMessage());
      return false;
    }
  }
}
