package dev.ashlar.cli.snapshot;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.names.Retention;
import dev.ashlar.protocol.internal.names.ScheduledNames;
import dev.ashlar.protocol.message.TreeCommand.ConfigureSchedule;
import dev.ashlar.protocol.message.TreeCommand.SetSchedule;
import dev.ashlar.protocol.message.TreeReply;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The options of a command that changes a schedule. Those that are null keep their values. */
public record ScheduleChange(
    @Nullable Long everyMs,
    @Nullable Integer keep,
    @Nullable Retention retention,
    @Nullable Duration lock) {
  public static final int DEFAULT_KEEP = 24;

  public static boolean isGiven(Invocation in) {
    return in.has("off") || hasSettings(in);
  }

  private static boolean hasSettings(Invocation in) {
    return Stream.of("every", "keep", "retain", "lock").anyMatch(in::has);
  }

  public static ScheduleChange of(Invocation in) throws UsageException {
    if (in.has("off") == hasSettings(in)) {
      throw new UsageException(
          "Give either --off, or some of --every TIME, --keep N, --retain PERIODS and --lock TIME");
    }
    long everyMs = in.duration("every", Duration.ZERO).toMillis();
    if (in.has("every") && everyMs < SetSchedule.MIN_EVERY_MS) {
      throw new UsageException("--every must be 1s or longer");
    }
    return new ScheduleChange(
        in.has("every") || in.has("off") ? everyMs : null,
        in.has("keep") ? in.integer("keep", 0, 1, SetSchedule.MAX_KEEP) : null,
        in.has("retain") ? ScheduleOptions.retention(in) : null,
        LockOptions.setting(in));
  }

  public boolean ends() {
    return everyMs != null && everyMs == 0;
  }

  /**
   * Stores the change, and returns its effect for the user.
   *
   * @param snapshots the names of all present ones, oldest first
   * @param protectedNames those that are locked or held
   */
  public String apply(
      AshlarFileSystem fs,
      long directory,
      String volume,
      List<String> snapshots,
      Set<String> protectedNames)
      throws UsageException, AshlarException {
    List<String> scheduled = snapshots.stream().filter(ScheduledNames::matches).toList();
    ConfigureSchedule old =
        fs.snapshots().scheduleDetails().stream()
            .map(TreeReply.ScheduleDetails::settings)
            .filter(s -> s.directory() == directory && s.volume().equals(volume))
            .findFirst()
            .orElseGet(() -> defaults(directory, volume, scheduled.size()));
    ConfigureSchedule next =
        new ConfigureSchedule(
            directory,
            volume,
            Objects.requireNonNullElse(everyMs, old.everyMs()),
            Objects.requireNonNullElse(keep, old.keep()),
            retention == null ? old.retain() : retention.toString(),
            lock == null ? old.lockMs() : lock.toMillis());
    if (next.everyMs() == 0) {
      throw new UsageException("There is no schedule yet: give --every TIME or --retain PERIODS");
    }
    long going =
        ScheduledNames.expired(next, scheduled, fs.admin().trustedTime()).stream()
            .filter(name -> !protectedNames.contains(name))
            .count();
    fs.snapshots().configure(next);
    return ScheduleText.describe(next)
        + (going == 0
            ? ""
            : " " + going + " of its " + scheduled.size() + " snapshots will be removed.");
  }

  /** The defaults of a new schedule. They keep all snapshots that an earlier schedule has left. */
  private ConfigureSchedule defaults(long directory, String volume, int scheduled) {
    String none = Retention.NONE.toString();
    if (retention == null || retention.isEmpty()) {
      return new ConfigureSchedule(
          directory,
          volume,
          0,
          Math.clamp(scheduled + 1, DEFAULT_KEEP, SetSchedule.MAX_KEEP),
          none,
          0);
    }
    Duration every =
        retention.counts().containsKey(Retention.Period.HOUR)
            ? Duration.ofHours(1)
            : Duration.ofDays(1);
    return new ConfigureSchedule(
        directory,
        volume,
        every.toMillis(),
        Math.max(1, Math.min(scheduled + 1, SetSchedule.MAX_KEEP - retention.maxKept())),
        none,
        0);
  }
}
