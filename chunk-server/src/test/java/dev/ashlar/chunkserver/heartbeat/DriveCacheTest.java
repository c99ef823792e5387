package dev.ashlar.chunkserver.heartbeat;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

final class DriveCacheTest {
  private static final List<Drive> OLD = List.of(new Drive("/dev/sdb", "", "old", null));
  private static final List<Drive> NEW = List.of(new Drive("/dev/sdb", "", "new", null));

  private final Queue<Runnable> jobs = new ArrayDeque<>();
  private List<Drive> present = OLD;
  private long nowNs;
  private final DriveCache cache =
      new DriveCache(_ -> present, (_, job) -> jobs.add(job), () -> nowNs);

  private List<Drive> beat(DiskState state) {
    return cache.addTo(List.of(new DiskReport(7, "/d", state, 1, 0, 1, 0, ""))).getFirst().drives();
  }

  @Test
  void heartbeatNeverWaitsForALookup() {
    assertEquals(List.of(), beat(DiskState.UP));
    jobs.remove().run();
    assertEquals(OLD, beat(DiskState.UP));
    assertEquals(0, jobs.size());

    present = NEW;
    nowNs += DriveCache.REFRESH_NS;
    assertEquals(OLD, beat(DiskState.FULL));
    jobs.remove().run();
    assertEquals(NEW, beat(DiskState.UP));
  }

  @Test
  void newDriveHasTimeForItsFirstSmartData() {
    present = List.of(OLD.getFirst().withSmart(null, Drive.NOT_COLLECTED));
    assertEquals(List.of(), beat(DiskState.UP));
    jobs.remove().run();
    assertEquals(OLD, beat(DiskState.UP));
    nowNs += DriveCache.FIRST_SMART_NS;
    assertEquals(present, beat(DiskState.UP));
  }

  @Test
  void failedDiskIsNotBlamedOnTheDriveThatTookItsPlace() {
    assertEquals(List.of(), beat(DiskState.UP));
    present = NEW;
    jobs.remove().run();
    nowNs += DriveCache.REFRESH_NS;
    assertEquals(List.of(), beat(DiskState.FAILED));
    assertEquals(0, jobs.size());
  }
}
