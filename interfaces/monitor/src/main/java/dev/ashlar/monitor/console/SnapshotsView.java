package dev.ashlar.monitor.console;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The JSON of {@code /api/snapshots}: directory snapshots, newest first, the locked and held
 * snapshots of volumes, and schedules by path.
 */
record SnapshotsView(
    Page<Snapshot> snapshots, Page<VolumeSnapshot> volumeSnapshots, Page<Schedule> schedules) {
  record Snapshot(
      String path, String name, long createdMs, long heldBytes, @Nullable Protection protection) {}

  record VolumeSnapshot(String name, Protection protection) {}

  /**
   * @param lockedUntilMs 0 without a lock
   */
  record Protection(long lockedUntilMs, List<String> holders) {
    Protection(TreeReply.Protection stored) {
      this(stored.lockedUntilMs(), stored.holders());
    }
  }

  /**
   * @param volume empty for the schedule of a directory
   * @param paused whether it belongs to a replicated copy, which takes no snapshots of its own
   */
  record Schedule(
      String path,
      String volume,
      long everyMs,
      int keep,
      String retain,
      long lockMs,
      boolean paused) {
    Schedule(String path, TreeCommand.ConfigureSchedule s, boolean paused) {
      this(path, s.volume(), s.everyMs(), s.keep(), s.retain(), s.lockMs(), paused);
    }
  }

  static SnapshotsView read(
      AshlarFileSystem fs, long snapshotOffset, long volumeOffset, long scheduleOffset)
      throws AshlarException {
    List<TreeReply.Snapshot> all = fs.snapshots().listWithSafetySnapshots(0);
    Map<TreeReply.Snapshot, Protection> protections = new HashMap<>();
    fs.snapshots()
        .protections(all)
        .forEach((s, stored) -> protections.put(s, new Protection(stored)));
    List<VolumeSnapshot> ofVolumes =
        fs.snapshots().protections().stream()
            .filter(stored -> stored.name().contains("@"))
            .map(stored -> new VolumeSnapshot(stored.name(), new Protection(stored)))
            .toList();
    List<Snapshot> snapshots =
        all.reversed().stream()
            .map(s ->
                new Snapshot(
                    s.path(),
                    s.name(),
                    s.createdNs() / 1_000_000,
                    s.heldBytes(),
                    protections.get(s)))
            .toList();
    TreeReply.Copies copies = fs.snapshots().copies();
    List<Schedule> schedules =
        fs.snapshots().scheduleDetails().stream()
            .map(s -> new Schedule(s.path(), s.settings(), copies.contains(s)))
            .sorted(Comparator.comparing(Schedule::path).thenComparing(Schedule::volume))
            .toList();
    return new SnapshotsView(
        Page.of(snapshots, snapshotOffset),
        Page.of(ofVolumes, volumeOffset),
        Page.of(schedules, scheduleOffset));
  }
}
