package dev.ashlar.cli.status;

import dev.ashlar.cli.ChoiceOption;
import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.event.EventFilter;
import dev.ashlar.protocol.internal.event.HistoryEntry;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.apache.commons.cli.Options;

/** {@code ashlar events}: prints the history of the cluster. */
public final class EventsCommand extends DescribedCommand {
  private static final Duration DEFAULT_AGE = Duration.ofDays(7);

  public EventsCommand() {
    super(
        "events [--since WHEN] [--until WHEN] [--kind KIND,...] [--grep TEXT] [--all] [--json]",
        "show what has happened: changes of health, rebuilds, and who did what",
        """
        The routine snapshots of schedules and replication rounds are left out, unless you add --all.
        The masters keep the last 2,000 events of each kind, and 2,000 routine events besides. Times are in UTC.
        """,
        "ashlar events --since 12h",
        "ashlar events --kind problem,recovery --since 2026-11-01 --until 2026-12-01",
        "ashlar events --all --grep /projects",
        "ashlar events --kind admin --json | jq -r '.[].text'");
  }

  @Override
  public Options options() {
    return CommandOptions.add(
        ClusterOptions.all(),
        CommandOptions.value(
            "since",
            "WHEN",
            "show events from this time on: "
                + PastTime.SYNTAX
                + ". The default is 7d, or all events with --until"),
        CommandOptions.value(
            "until", "WHEN", "show events before this time; a date means the start of that day"),
        new ChoiceOption(
            "kind",
            "KIND,...",
            "show only these kinds: problem, recovery, cluster, admin or user",
            Stream.of(Event.Kind.values())
                .map(kind -> kind.name().toLowerCase(Locale.ROOT))
                .toList()),
        CommandOptions.value(
            "grep", "TEXT", "show only events that contain this text, in upper or lower case"),
        CommandOptions.flag(
            "all", "also show the routine snapshots of schedules and replication rounds"),
        JsonOutput.option());
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    in.operands(0, 0, "no operand");
    EventFilter filter = filter(in);
    List<HistoryEntry> entries;
    try (Connection connection = Connection.open(in)) {
      entries =
          EventSearch.find(connection.fs().admin(), filter, Long.MAX_VALUE, Integer.MAX_VALUE);
    }
    JsonOutput.printTable(
        in,
        entries.reversed(),
        HistoryEntry::json,
        List.of("TIME", "KIND", "EVENT"),
        entry ->
            List.of(
                Instant.ofEpochSecond(entry.event().timeMs() / 1000).toString(),
                entry.event().kind().name().toLowerCase(Locale.ROOT),
                Terminal.harmless(entry.event().text())));
    return ExitCode.GOOD;
  }

  private static EventFilter filter(Invocation in) throws UsageException {
    long sinceMs =
        in.has("until") && !in.has("since")
            ? 0
            : PastTime.of(in, "since", DEFAULT_AGE).toEpochMilli();
    long untilMs =
        in.has("until") ? PastTime.of(in, "until", Duration.ZERO).toEpochMilli() : Long.MAX_VALUE;
    if (untilMs <= sinceMs) {
      throw new UsageException(
          "--until must be later than --since; a date means the start of that day");
    }
    try {
      return new EventFilter(
          sinceMs,
          untilMs,
          EventFilter.parseKinds(in.text("kind", "")),
          in.text("grep", ""),
          in.has("all"));
    } catch (IllegalArgumentException e) {
      throw new UsageException("--kind: " + e.getMessage(), e);
    }
  }
}
