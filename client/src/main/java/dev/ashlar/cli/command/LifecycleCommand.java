package dev.ashlar.cli.command;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Durations;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Inventory;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/**
 * The part that {@code server} and {@code disk} share: argument checks, listings and waiting for a
 * drain.
 */
abstract class LifecycleCommand implements CliCommand {
  private static final Duration DEFAULT_MAINTENANCE = Duration.ofHours(1);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  /** The actions that each option applies to. */
  private static final Map<String, Set<String>> APPLIES_TO =
      Map.of(
          "json",
          Set.of("list"),
          "wait",
          Set.of("drain"),
          "timeout",
          Set.of("drain"),
          "for",
          Set.of("maintenance"),
          "force",
          Set.of("drain", "maintenance", "fail", "accept", "remove"));

  abstract List<String> actions();

  abstract List<?> entries(Inventory inventory);

  abstract List<String> columns();

  abstract List<List<String>> rows(Inventory inventory);

  /** The drain of the server or disk that the operator named, if there is one. */
  abstract Optional<Inventory.Drain> drainOf(Inventory inventory, String target)
      throws AshlarException;

  @Override
  public Options options() {
    return Connection.options()
        .addOption(CommandOptions.flag("json", "list: print a JSON array"))
        .addOption(CommandOptions.flag("wait", "drain: show progress until the drain has finished"))
        .addOption(
            CommandOptions.value(
                "timeout",
                "TIME",
                "drain: like --wait, but exit with 1 after this time; the drain continues"))
        .addOption(
            CommandOptions.flag(
                "force", "skip the safety checks, even if data becomes unreadable"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    String action = action(in);
    if (action.equals("list")) {
      in.operands(1, 1, "nothing after 'list'");
      try (Connection connection = Connection.open(in)) {
        list(in, connection.fs().admin().inventory());
      }
      return ExitCode.GOOD;
    }
    String target = in.operands(2, 2, "one " + name() + " after '" + action + "'").get(1);
    Duration timeout = in.duration("timeout", ChronoUnit.FOREVER.getDuration());
    Duration maintenance = in.duration("for", DEFAULT_MAINTENANCE);
    try (Connection connection = Connection.open(in)) {
      List<String> arguments = new ArrayList<>(List.of(target));
      if (action.equals("maintenance")) {
        long leftMs = in.has("for") ? 0 : maintenanceLeftMs(connection, target);
        arguments.add(Long.toString(Math.max(leftMs, maintenance.toMillis())));
      }
      if (in.has("force")) {
        arguments.add("force");
      }
      connection
          .fs()
          .admin()
          .administer(name() + "-" + action, arguments)
          .lines()
          .forEach(line -> printLine(in, line));
      if (in.has("wait") || in.has("timeout")) {
        awaitDrain(in, connection, target, timeout);
      }
    }
    return ExitCode.GOOD;
  }

  /** Only --for shortens a maintenance that has begun. */
  private static long maintenanceLeftMs(Connection connection, String server) throws IOException {
    return connection.fs().admin().inventory().servers().stream()
        .filter(known -> known.name().equals(server))
        .mapToLong(Inventory.Server::maintenanceLeftMs)
        .sum();
  }

  private String action(Invocation in) throws UsageException {
    String known = String.join(", ", actions());
    String action = in.operands(1, Integer.MAX_VALUE, "one of " + known).getFirst();
    if (!actions().contains(action)) {
      throw new UsageException("Unknown action '" + action + "': use one of " + known);
    }
    for (Map.Entry<String, Set<String>> option : APPLIES_TO.entrySet()) {
      if (in.has(option.getKey()) && !option.getValue().contains(action)) {
        throw new UsageException("--" + option.getKey() + " does not apply to '" + action + "'");
      }
    }
    return action;
  }

  private void list(Invocation in, Inventory inventory) {
    PrintStream out = in.terminal().out();
    if (in.has("json")) {
      out.println(Json.pretty(entries(inventory)));
      return;
    }
    TextTable.print(
        out,
        columns(),
        rows(inventory).stream()
            .map(row -> row.stream().map(in.terminal()::printable).toList())
            .toList());
    if (inventory.movement().pendingBlocks() > 0) {
      out.println(
          "Moving "
              + inventory.movement().pendingBlocks()
              + " blocks ("
              + Sizes.human(inventory.movement().pendingBytes())
              + ") for drains and rebalancing");
    }
  }

  private void awaitDrain(Invocation in, Connection connection, String target, Duration timeout)
      throws IOException, InterruptedException {
    long startNs = System.nanoTime();
    String shown = "";
    while (true) {
      Inventory.Drain drain =
          drainOf(connection.fs().admin().inventory(), target)
              .orElseThrow(() -> new FailedException("The drain of " + target + " was cancelled"));
      String progress = progress(drain);
      if (!progress.equals(shown)) {
        printLine(in, target + ": " + progress);
        shown = progress;
      }
      if (drain.finished()) {
        return;
      }
      if (Duration.ofNanos(System.nanoTime() - startNs).compareTo(timeout) >= 0) {
        throw new FailedException(
            "The drain of "
                + target
                + " has not finished after "
                + Durations.human(timeout)
                + " and continues in the background");
      }
      Thread.sleep(POLL_INTERVAL);
    }
  }

  static String progress(Inventory.@Nullable Drain drain) {
    if (drain == null) {
      return "";
    }
    if (drain.finished()) {
      return "empty, safe to remove";
    }
    long percent =
        drain.totalBlocks() == 0
            ? 100
            : 100 * (drain.totalBlocks() - drain.remainingBlocks()) / drain.totalBlocks();
    String moved = percent + "% of " + drain.totalBlocks() + " blocks moved";
    if (!drain.blockedBy().isEmpty()) {
      return moved + ", blocked: " + drain.blockedBy();
    }
    return drain.remainingBlocks() == 0 ? moved + ", waiting for any writes in progress" : moved;
  }

  static String notes(String... parts) {
    return Arrays.stream(parts).filter(part -> !part.isEmpty()).collect(Collectors.joining("; "));
  }

  private static void printLine(Invocation in, String line) {
    in.terminal().out().println(in.terminal().printable(line));
    in.terminal().out().flush();
  }
}
