package dev.ashlar.cli.command;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.internal.CommandOptions;
import dev.ashlar.cli.internal.DescribedCommand;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.protocol.internal.Event;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest.ListEvents;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.apache.commons.cli.Options;

/** {@code ashlar events}: prints the history of the cluster. */
final class EventsCommand extends DescribedCommand {
  private static final Duration DEFAULT_AGE = Duration.ofDays(7);

  EventsCommand() {
    super(
        "events [--since 7d] [--json]",
        "show what has happened: changes of health, rebuilds, and who did what",
        "The masters keep the last 2,000 events of each kind. Times are in UTC.",
        "ashlar events --since 12h",
        "ashlar events --json | jq -r '.[] | select(.kind == \"admin\") | .text'");
  }

  @Override
  public Options options() {
    return CommandOptions.add(
        Connection.options(),
        CommandOptions.value("since", "TIME", "how far to look back (default 7d)"),
        JsonOutput.option());
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    in.operands(0, 0, "no operand");
    long sinceMs = System.currentTimeMillis() - in.duration("since", DEFAULT_AGE).toMillis();
    List<Event> events = new ArrayList<>();
    try (Connection connection = Connection.open(in)) {
      List<Event> page;
      do {
        long before = events.isEmpty() ? Long.MAX_VALUE : events.getLast().id();
        page =
            connection
                .fs()
                .admin()
                .monitor(
                    new ListEvents(sinceMs, before, ListEvents.MAX_LIMIT), AlertReply.Events.class)
                .events();
        events.addAll(page);
      } while (page.size() == ListEvents.MAX_LIMIT);
    }
    JsonOutput.printTable(
        in,
        events.reversed(),
        Event::json,
        List.of("TIME", "KIND", "EVENT"),
        event ->
            List.of(
                Instant.ofEpochSecond(event.timeMs() / 1000).toString(),
                event.kind().name().toLowerCase(Locale.ROOT),
                Terminal.harmless(event.text())));
    return ExitCode.GOOD;
  }
}
