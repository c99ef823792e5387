package dev.ashlar.monitor.console;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.TreeReply;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/** The JSON of {@code /api/snapshots}: directory snapshots, newest first, and schedules by path. */
@NullMarked
record SnapshotsView(Page<Snapshot> snapshots, Page<Schedule> schedules) {
  record Snapshot(String path, String name, long createdMs, long heldBytes) {}

  /**
   * @param volume empty for the schedule of a directory
   */
  record Schedule(String path, String volume, long everyMs, int keep) {}

  static SnapshotsView read(AshlarFileSystem fs, long snapshotOffset, long scheduleOffset)
      throws AshlarException {
    List<TreeReply.Snapshot> all =
        fs.featureLevel() < FeatureLevel.STEPWISE ? List.of() : fs.snapshots().list(0);
    List<Snapshot> snapshots =
        all.reversed().stream()
            .map(s -> new Snapshot(s.path(), s.name(), s.createdNs() / 1_000_000, s.heldBytes()))
            .toList();
    List<Schedule> schedules =
        fs.snapshots().schedules().stream()
            .map(s -> new Schedule(s.path(), s.volume(), s.everyMs(), s.keep()))
            .sorted(Comparator.comparing(Schedule::path).thenComparing(Schedule::volume))
            .toList();
    return new SnapshotsView(
        Page.of(snapshots, snapshotOffset), Page.of(schedules, scheduleOffset));
  }
}
