package dev.ashlar.cli.snapshot;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.protocol.internal.names.Retention;
import java.util.List;
import org.apache.commons.cli.Option;

/** The options of a snapshot schedule, for a directory or a volume. */
public final class ScheduleOptions {
  private ScheduleOptions() {}

  public static List<Option> options() {
    return List.of(
        CommandOptions.value("every", "TIME", "take a snapshot at this interval"),
        CommandOptions.value(
            "keep",
            "N",
            "keep the newest N scheduled snapshots (default for a new schedule: "
                + ScheduleChange.DEFAULT_KEEP
                + ", or 1 with --retain)"),
        CommandOptions.value(
            "retain",
            "PERIODS",
            "also keep hourly (h), daily (d), weekly (w), monthly (mo) and yearly (y) snapshots, such as 24h,30d,12mo, or 'none'"),
        LockOptions.lockOption(),
        CommandOptions.flag("off", "end the schedule; its snapshots stay"));
  }

  /** The value of {@code --retain}, which must be present. */
  public static Retention retention(Invocation in) throws UsageException {
    try {
      return Retention.parse(in.text("retain", ""));
    } catch (IllegalArgumentException e) {
      throw new UsageException(
          "--retain '" + in.terminal().printable(in.text("retain", "")) + "': " + e.getMessage());
    }
  }
}
