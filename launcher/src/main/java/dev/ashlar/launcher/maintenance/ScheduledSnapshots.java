package dev.ashlar.launcher.maintenance;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.Replica;
import dev.ashlar.volume.VolumeName;
import dev.ashlar.volume.Volumes;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.NullMarked;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes and removes the snapshots of all schedules. A name stands for a time slot, so a new leader
 * repeats none.
 */
@NullMarked
public final class ScheduledSnapshots implements LeaderTask.Rounds {
  /** How soon a new schedule is noticed. */
  public static final Duration POLL = Duration.ofSeconds(1);

  private static final Logger LOG = LoggerFactory.getLogger(ScheduledSnapshots.class);
  private static final String PREFIX = "auto-";
  private static final Pattern SCHEDULED = Pattern.compile(PREFIX + "[0-9]{8}-[0-9]{6}");
  private static final long RETRY_MS = 30_000;

  private final BooleanSupplier anyScheduled;
  private final AshlarFileSystem files;
  private final World world;
  private final Volumes volumes;
  private final Map<TreeReply.Schedule, Long> dueMs = new HashMap<>();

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
  public Duration run() {
    try {
      List<TreeReply.Schedule> schedules =
          anyScheduled.getAsBoolean() ? files.snapshots().schedules() : List.of();
      dueMs.keySet().retainAll(Set.copyOf(schedules));
      schedules.forEach(this::follow);
    } catch (AshlarException e) {
      LOG.debug("Cannot list the snapshot schedules, will retry: {}", e.getMessage());
    }
    long nextMs = dueMs.values().stream().min(Long::compare).orElse(Long.MAX_VALUE);
    return Duration.ofMillis(Math.clamp(nextMs - world.wallMs(), 1, POLL.toMillis()));
  }

  private void follow(TreeReply.Schedule schedule) {
    long nowMs = world.wallMs();
    if (nowMs < dueMs.getOrDefault(schedule, 0L)) {
      return;
    }
    long slotMs = nowMs - nowMs % schedule.everyMs();
    long nextMs = slotMs + schedule.everyMs();
    Replica owner =
        schedule.volume().isEmpty()
            ? new DirectoryReplica(files, world, schedule.path(), LOG::info)
            : volumes.replica(new VolumeName(schedule.volume(), ""), LOG::info);
    try {
      takeAndPrune(owner, SnapshotNames.timed(PREFIX, slotMs), schedule.keep());
    } catch (IOException e) {
      LOG.warn(
          "The scheduled snapshot of {} failed, will retry: {}",
          schedule.volume().isEmpty() ? schedule.path() : "volume " + schedule.volume(),
          e.getMessage());
      nextMs = Math.min(nextMs, nowMs + RETRY_MS);
    }
    dueMs.put(schedule, nextMs);
  }

  /** An old snapshot goes only after the new one exists. */
  private static void takeAndPrune(Replica owner, String name, int keep) throws IOException {
    List<Replica.Point> scheduled =
        new ArrayList<>(
            owner.snapshots().stream()
                .filter(point -> SCHEDULED.matcher(point.name()).matches())
                .toList());
    if (scheduled.stream().noneMatch(point -> point.name().equals(name))) {
      scheduled.add(owner.snapshot(name, false));
    }
    for (Replica.Point old : scheduled.subList(0, Math.max(0, scheduled.size() - keep))) {
      owner.remove(old);
    }
  }
}
