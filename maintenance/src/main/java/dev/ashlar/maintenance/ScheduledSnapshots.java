package dev.ashlar.maintenance;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Guard;
import dev.ashlar.client.recall.DirectoryRecall;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.internal.names.ScheduledNames;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.TreeCommand.ConfigureSchedule;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.ScheduleDetails;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Takes scheduled snapshots and removes expired ones. Each is named after its time slot, so none is
 * taken twice when this job moves to another process. A schedule acts on the inode of its
 * directory; its path decides only its {@linkplain FairShares share} of this job's time.
 */
public final class ScheduledSnapshots implements Job {
  /** How soon a new schedule is noticed. */
  public static final Duration POLL = Duration.ofSeconds(1);

  /** The clock of the previous primary may have been ahead by this much. */
  private static final long SKEW_MS = 30_000;

  private static final long RETRY_MS = 30_000;

  /** Bounds one turn. A schedule with more snapshots to remove stays due. */
  private static final int MAX_REMOVALS = 16;

  private final BooleanSupplier anyScheduled;
  private final AshlarFileSystem files;
  private final World world;
  private final VolumeService volumes;
  private final AtomicLong snapshotsDone = new AtomicLong();
  private final FairShares<ScheduleDetails> turns = new FairShares<>(ScheduledSnapshots::place);
  private final Map<ScheduleDetails, Long> dueMs = new HashMap<>();
  private final Map<ScheduleDetails, Exception> failures = new HashMap<>();

  /** The log that each schedule of a volume was last confirmed to belong to; 0 if it has none. */
  private final Map<ScheduleDetails, Long> logs = new HashMap<>();

  /** The last slot in which each volume was part of a group. */
  private final Map<String, Long> groupedSlots = new HashMap<>();

  /**
   * @param anyScheduled whether any schedule exists; if not, no requests are sent
   */
  public ScheduledSnapshots(BooleanSupplier anyScheduled, AshlarFileSystem files, World world) {
    this.anyScheduled = anyScheduled;
    this.files = files;
    this.world = world;
    volumes = new VolumeService(files, world, "the snapshot schedule", Duration.ofSeconds(30));
  }

  @Override
  public void run() throws AshlarException {
    Set<ScheduleDetails> schedules =
        new LinkedHashSet<>(
            anyScheduled.getAsBoolean() ? files.snapshots().scheduleDetails() : List.of());
    if (!schedules.isEmpty()) {
      schedules.removeIf(files.snapshots().copies()::contains);
    }
    dueMs.keySet().retainAll(schedules);
    failures.keySet().retainAll(schedules);
    logs.keySet().retainAll(schedules);
    groupedSlots
        .keySet()
        .retainAll(
            schedules.stream().map(each -> each.settings().volume()).collect(Collectors.toSet()));
    schedules.forEach(schedule -> dueMs.putIfAbsent(schedule, 0L));
    turns.update(schedules);
    for (long endNs = world.nanoTime() + POLL.toNanos(); world.nanoTime() - endNs < 0; ) {
      long nowMs = world.wallMs();
      ScheduleDetails next = turns.next(schedule -> isDue(schedule, nowMs));
      if (next == null) {
        break;
      }
      follow(next, nowMs);
    }
  }

  @Override
  public List<JobStatus.Count> progress() {
    return List.of(new JobStatus.Count("snapshots_done", snapshotsDone.get()));
  }

  @Override
  public Duration pause() {
    long nextMs = dueMs.values().stream().min(Long::compare).orElse(Long.MAX_VALUE);
    return Duration.ofMillis(Math.clamp(nextMs - world.wallMs(), 1, POLL.toMillis()));
  }

  /** Whether a schedule is due. A wait over one interval means that the clock was set back. */
  private boolean isDue(ScheduleDetails schedule, long nowMs) {
    long waitMs = dueMs.getOrDefault(schedule, 0L) - nowMs;
    return waitMs <= 0 || waitMs > schedule.settings().everyMs();
  }

  @Override
  public Map<String, Exception> failures() {
    Map<String, Exception> named = new HashMap<>();
    failures.forEach((s, e) ->
        named.put(
            s.settings().volume().isEmpty() ? s.path() : "volume " + s.settings().volume(), e));
    return named;
  }

  /** The path for fair sharing. All paths that the masters have shortened share one root entry. */
  private static String place(ScheduleDetails schedule) {
    return schedule.path().startsWith("/")
        ? schedule.path() + "/" + schedule.settings().volume()
        : "/...";
  }

  private void follow(ScheduleDetails schedule, long nowMs) {
    ConfigureSchedule settings = schedule.settings();
    long slotMs = nowMs - nowMs % settings.everyMs();
    long nextMs = slotMs + settings.everyMs();
    try {
      ScheduledHistory history =
          settings.volume().isEmpty()
              ? new ScheduledHistory.OfDirectory(
                  files, world, settings.directory(), turns.share(schedule))
              : new ScheduledHistory.OfVolume(
                  files, world, volumes, settings.directory(), settings.volume());
      Optional<AshlarException> apart =
          settings.volume().isEmpty() ? Optional.empty() : takeTogether(settings, slotMs, nowMs);
      Guard guard =
          settings.volume().isEmpty() ? files.guard() : sameVolume(files.guard(), schedule);
      long resumeMs = guard.call(() -> follow(settings, history, slotMs, nowMs));
      if (apart.isPresent()) {
        throw apart.get();
      }
      failures.remove(schedule);
      dueMs.put(schedule, Math.min(nextMs, resumeMs));
    } catch (AshlarException | RuntimeException e) {
      if (!AshlarException.hasReason(e, ErrorReason.TARGET_CHANGED)) {
        failures.put(schedule, e);
      }
      dueMs.put(schedule, Math.min(nextMs, nowMs + RETRY_MS));
    }
  }

  /**
   * Adds that a schedule's volume is still the one that it was set for. A new volume of that name
   * must not get its snapshots, its locks or its retention.
   */
  private Guard sameVolume(Guard guard, ScheduleDetails schedule) throws AshlarException {
    ConfigureSchedule settings = schedule.settings();
    long log =
        Calls.orElse(
            () -> files.lookup(settings.directory(), settings.volume()).inode(),
            0L,
            ErrorCode.NOT_FOUND);
    if (!Objects.equals(logs.get(schedule), log)) {
      if (!files.snapshots().scheduleDetails().contains(schedule)) {
        throw new AshlarException(
            ErrorCode.CONFLICT, "The schedule has changed", ErrorReason.TARGET_CHANGED, "");
      }
      logs.put(schedule, log);
    }
    return guard.named(settings.directory(), settings.volume(), log);
  }

  /**
   * Takes the slot's snapshots of the volumes that have the same interval, at one moment. Their own
   * turns then lock them and remove the old ones. Returns why they have to be taken one by one.
   */
  private Optional<AshlarException> takeTogether(
      ConfigureSchedule schedule, long slotMs, long nowMs) throws AshlarException {
    Map<String, ScheduleDetails> byVolume = new TreeMap<>();
    for (ScheduleDetails peer : dueMs.keySet()) {
      ConfigureSchedule each = peer.settings();
      if (each.directory() == schedule.directory()
          && !each.volume().isEmpty()
          && each.everyMs() == schedule.everyMs()) {
        byVolume.put(each.volume(), peer);
      }
    }
    List<String> peers = List.copyOf(byVolume.keySet());
    if (peers.size() < 2 || Objects.equals(groupedSlots.get(schedule.volume()), slotMs)) {
      return Optional.empty();
    }
    List<VolumeRef> snapshots = new ArrayList<>();
    for (String volume :
        VolumeGroups.groupOf(schedule.volume(), peers, ExtentCommand.Freeze.MAX_FILES)) {
      groupedSlots.put(volume, slotMs);
      List<String> names =
          new ScheduledHistory.OfVolume(files, world, volumes, schedule.directory(), volume)
              .names();
      Attr file =
          Calls.orNull(() -> files.lookup(schedule.directory(), volume), ErrorCode.NOT_FOUND);
      if (file != null && file.nodeType() == NodeType.FILE && !isTaken(names, slotMs, nowMs)) {
        snapshots.add(
            new VolumeRef(volume, SnapshotNames.unused(ScheduledNames.PREFIX, slotMs, names)));
      }
    }
    try {
      if (snapshots.size() > 1) {
        Guard guard = files.guard();
        for (VolumeRef snapshot : snapshots) {
          guard = sameVolume(guard, Objects.requireNonNull(byVolume.get(snapshot.volume())));
        }
        guard.run(() -> volumes.snapshot(snapshots, Duration.ZERO));
        snapshotsDone.addAndGet(snapshots.size());
      }
      return Optional.empty();
    } catch (AshlarException e) {
      String message = "It was not taken at one moment with the other volumes: " + e.getMessage();
      return Optional.of(new AshlarException(e.code(), message, e));
    }
  }

  private static boolean isTaken(List<String> names, long slotMs, long nowMs) {
    long newestMs = newestMs(names);
    return newestMs >= slotMs - slotMs % 1_000 && newestMs <= nowMs + SKEW_MS;
  }

  private static long newestMs(List<String> names) {
    return names.isEmpty() ? Long.MIN_VALUE : ScheduledNames.time(names.getLast()).toEpochMilli();
  }

  /**
   * Takes the slot's snapshot, removes expired ones, and recalls their mappings. Returns the time
   * at which the remaining ones need another turn, or {@link Long#MAX_VALUE}.
   */
  private long follow(ConfigureSchedule schedule, ScheduledHistory history, long slotMs, long nowMs)
      throws AshlarException {
    List<String> names = new ArrayList<>(history.names());
    Map<String, TreeReply.Protection> protections = history.protections();
    Duration lock = Duration.ofMillis(schedule.lockMs());
    long newestMs = newestMs(names);
    boolean taken = isTaken(names, slotMs, nowMs);
    if (!taken) {
      names.add(SnapshotNames.unused(ScheduledNames.PREFIX, slotMs, names));
    }
    List<String> expired =
        new ArrayList<>(ScheduledNames.expired(schedule, names, files.admin().trustedTime()));
    List<String> heldOpen =
        expired.stream()
            .filter(name -> DirectoryRecall.isOnlyHeldOpen(protections.get(name)))
            .limit(MAX_REMOVALS)
            .toList();
    expired.removeAll(protections.keySet());
    boolean locked =
        taken
            ? isLocked(protections.get(names.getLast())) || newestMs + schedule.lockMs() <= nowMs
            : create(
                history, names.getLast(), lock, expired.isEmpty() ? null : expired.removeFirst());
    snapshotsDone.addAndGet(taken ? 0 : 1);
    for (String old : expired.subList(0, Math.min(expired.size(), MAX_REMOVALS))) {
      // A user or another process may have been first.
      Calls.attempt(() -> history.remove(old), ErrorCode.NOT_FOUND);
    }
    if (lock.isPositive() && !locked) {
      history.lock(
          names.getLast(),
          lock); // the lock is new or was refused, or the last primary did not get to it
    }
    long resumeMs = history.recall(heldOpen) ? nowMs + RETRY_MS : Long.MAX_VALUE;
    return expired.size() > MAX_REMOVALS ? nowMs : resumeMs;
  }

  /** Takes the snapshot even if a limit refuses its lock. Returns false in that case. */
  private static boolean create(
      ScheduledHistory history, String name, Duration lock, @Nullable String replaced)
      throws AshlarException {
    try {
      history.create(name, lock, replaced);
      return true;
    } catch (AshlarException e) {
      if (lock.isZero() || (e.code() != ErrorCode.INVALID && e.code() != ErrorCode.TOO_LARGE)) {
        throw e;
      }
      history.create(name, Duration.ZERO, replaced);
      return false;
    }
  }

  private static boolean isLocked(TreeReply.@Nullable Protection protection) {
    return protection != null && protection.lockedUntilMs() != 0;
  }
}
