package dev.ashlar.launcher.maintenance;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.VolumeFiles;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply.Schedule;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import dev.ashlar.volume.VolumeName;
import dev.ashlar.volume.Volumes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullMarked;

/**
 * Takes and removes the snapshots of all schedules. A name stands for a time slot, so a new leader
 * repeats none. A schedule acts on the inode of its directory; its path decides only its
 * {@linkplain FairShares share} of the turns.
 */
@NullMarked
public final class ScheduledSnapshots implements LeaderTask.Rounds {
  /** How soon a new schedule is noticed. */
  public static final Duration POLL = Duration.ofSeconds(1);

  private static final String PREFIX = "auto-";
  private static final Pattern SCHEDULED = Pattern.compile(PREFIX + "[0-9]{8}-[0-9]{6}");
  private static final long RETRY_MS = 30_000;

  /** Bounds one turn. A schedule with more snapshots to remove stays due. */
  private static final int MAX_REMOVALS = 16;

  private final BooleanSupplier anyScheduled;
  private final AshlarFileSystem files;
  private final World world;
  private final Volumes volumes;
  private final FairShares<Schedule> turns = new FairShares<>(ScheduledSnapshots::place);
  private final Map<Schedule, Long> dueMs = new HashMap<>();
  private final Map<Schedule, Exception> failures = new HashMap<>();

  /**
   * @param anyScheduled spares an idle cluster the requests
   */
  public ScheduledSnapshots(BooleanSupplier anyScheduled, AshlarFileSystem files, World world) {
    this.anyScheduled = anyScheduled;
    this.files = files;
    this.world = world;
    volumes = new Volumes(files, world, "the snapshot schedule", Duration.ofSeconds(30));
  }

  @Override
  public Duration run() throws AshlarException {
    Set<Schedule> schedules =
        new LinkedHashSet<>(
            anyScheduled.getAsBoolean() ? files.snapshots().schedules() : List.of());
    dueMs.keySet().retainAll(schedules);
    failures.keySet().retainAll(schedules);
    schedules.forEach(schedule -> dueMs.putIfAbsent(schedule, 0L));
    turns.update(schedules);
    for (long endNs = world.nanoTime() + POLL.toNanos(); world.nanoTime() - endNs < 0; ) {
      long nowMs = world.wallMs();
      Schedule next = turns.next(schedule -> dueMs.getOrDefault(schedule, 0L) <= nowMs);
      if (next == null) {
        break;
      }
      follow(next, nowMs);
    }
    long nextMs = dueMs.values().stream().min(Long::compare).orElse(Long.MAX_VALUE);
    return Duration.ofMillis(Math.clamp(nextMs - world.wallMs(), 1, POLL.toMillis()));
  }

  @Override
  public Map<String, Exception> failures() {
    Map<String, Exception> named = new HashMap<>();
    failures.forEach(
        (s, e) -> named.put(s.volume().isEmpty() ? s.path() : "volume " + s.volume(), e));
    return named;
  }

  /** The masters shorten very deep paths. All of those count as one entry of the root. */
  private static String place(Schedule schedule) {
    return schedule.path().startsWith("/") ? schedule.path() + "/" + schedule.volume() : "/...";
  }

  private void follow(Schedule schedule, long nowMs) {
    long slotMs = nowMs - nowMs % schedule.everyMs();
    long nextMs = slotMs + schedule.everyMs();
    try {
      String name = SnapshotNames.timed(PREFIX, slotMs);
      int surplus =
          schedule.volume().isEmpty()
              ? followDirectory(schedule, name)
              : followVolume(schedule, name);
      failures.remove(schedule);
      dueMs.put(schedule, surplus > MAX_REMOVALS ? nowMs : nextMs);
    } catch (AshlarException | RuntimeException e) {
      failures.put(schedule, e);
      dueMs.put(schedule, Math.min(nextMs, nowMs + RETRY_MS));
    }
  }

  /** Returns the number of old snapshots that were due for removal. */
  private int followDirectory(Schedule schedule, String name) throws AshlarException {
    long directory = schedule.directory();
    List<Snapshot> scheduled =
        files.snapshots().list(directory).stream()
            .filter(snapshot -> SCHEDULED.matcher(snapshot.name()).matches())
            .collect(Collectors.toCollection(ArrayList::new));
    if (scheduled.stream().noneMatch(snapshot -> snapshot.name().equals(name))) {
      // Replacing the oldest in the same step also works at the limits on snapshots.
      long replaced = scheduled.size() < schedule.keep() ? 0 : scheduled.removeFirst().id();
      if (replaced == 0) {
        requireShare(schedule, scheduled.size());
      }
      scheduled.add(
          files
              .snapshots()
              .create(
                  new TreeCommand.CreateSnapshot(
                      directory, name, world.secure().nextLong(), false, replaced)));
    }
    int surplus = scheduled.size() - schedule.keep();
    for (Snapshot old : scheduled.subList(0, Math.clamp(surplus, 0, MAX_REMOVALS))) {
      files.snapshots().delete(directory, old.name());
    }
    return surplus;
  }

  /** Keeps the schedules of one tenant from using up the last snapshots of the cluster. */
  private void requireShare(Schedule schedule, int taken) throws AshlarException {
    if (taken + 1 > turns.share(schedule) * TreeCommand.CreateSnapshot.RESERVE
        && files.admin().protection().snapshots() >= TreeCommand.CreateSnapshot.UNRESERVED) {
      throw new AshlarException(
          ErrorCode.TOO_LARGE,
          "The cluster is near its limit of snapshots, and this schedule has its share of the rest");
    }
  }

  /** Returns the number of old snapshots that were due for removal. */
  private int followVolume(Schedule schedule, String name) throws AshlarException {
    if (files.resolve(VolumeFiles.DIRECTORY).attr().inode() != schedule.directory()) {
      throw new AshlarException(ErrorCode.NOT_FOUND, VolumeFiles.DIRECTORY + " was replaced");
    }
    List<String> scheduled = scheduledOfVolume(schedule);
    if (!scheduled.contains(name)) {
      volumes.snapshot(new VolumeName(schedule.volume(), name));
      scheduled.add(name);
    }
    int surplus = scheduled.size() - schedule.keep();
    for (String old : scheduled.subList(0, Math.clamp(surplus, 0, MAX_REMOVALS))) {
      volumes.remove(new VolumeName(schedule.volume(), old));
    }
    return surplus;
  }

  /** Oldest first. A volume's owner can create any number of such names, so not all are read. */
  private List<String> scheduledOfVolume(Schedule schedule) throws AshlarException {
    String volume = schedule.volume() + "@";
    List<MasterReply.Entry> entries = new ArrayList<>();
    String after = volume + PREFIX;
    for (boolean more = true; more && entries.size() < 2 * TreeCommand.SetSchedule.MAX_KEEP; ) {
      MasterReply.Entries page = files.readdirCommitted(schedule.directory(), after, 200);
      entries.addAll(page.entries());
      after = page.more() ? entries.getLast().name() : "";
      more = after.startsWith(volume + PREFIX);
    }
    return entries.stream()
        .filter(entry -> entry.name().startsWith(volume))
        .sorted(Comparator.comparingLong(entry -> entry.attr().inode()))
        .map(entry -> entry.name().substring(volume.length()))
        .filter(SCHEDULED.asMatchPredicate())
        .collect(Collectors.toCollection(ArrayList::new));
  }
}
