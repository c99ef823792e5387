package dev.ashlar.cli.admin;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.output.TextTable;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.Inventory;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;

/** Base of {@code ashlar server} and {@code ashlar disk}: lists, changes state, awaits drains. */
abstract class LifecycleCommand extends CompoundCommand {

  static final Option FORCE =
      CommandOptions.flag("force", "skip the safety checks, even if data becomes unreadable");

  LifecycleCommand(String name, String summary, String details, String... examples) {
    super(name, summary, details, examples);
  }

  abstract List<?> entries(Inventory inventory, ClusterAdmin admin) throws AshlarException;

  abstract void printTables(Invocation in, Inventory inventory, ClusterAdmin admin)
      throws AshlarException;

  /** The drain of the server or disk that the operator named, if there is one. */
  abstract Optional<Inventory.Drain> drainOf(Inventory inventory, String target)
      throws AshlarException;

  /**
   * @param change the action's name in capitals
   */
  abstract AdminRequest request(String change, String target, Invocation in, ClusterAdmin admin)
      throws UsageException, AshlarException;

  /** Translates the operand of an action into a name that the masters understand. */
  String resolve(String operand, ClusterAdmin admin) throws AshlarException {
    return operand;
  }

  Action listAction() {
    return Action.of(
        "list",
        "show each " + name() + "'s state and the progress of drains",
        in -> {
          try (Connection connection = Connection.open(in)) {
            list(in, connection.fs().admin());
          }
        },
        JsonOutput.option());
  }

  Action drainAction(String operand) {
    return change(
        "drain " + operand,
        "move all blocks off the " + name() + ", in the background",
        FORCE,
        CommandOptions.flag("wait", "show progress until the drain has finished"),
        CommandOptions.value(
            "timeout",
            "TIME",
            "like --wait, but exit with 1 after this time; the drain continues"));
  }

  /** An action that sends the request of its name to the leader. */
  Action change(String usage, String summary, Option... options) {
    return Action.of(usage, summary, in -> change(in, usage.split(" ", 2)[0]), options);
  }

  private void change(Invocation in, String action)
      throws UsageException, IOException, InterruptedException {

    Duration timeout = in.duration("timeout", ChronoUnit.FOREVER.getDuration());
    try (Connection connection = Connection.open(in)) {
      String target = resolve(in.operands().getFirst(), connection.fs().admin());
      connection
          .fs()
          .admin()
          .administer(request(action.toUpperCase(Locale.ROOT), target, in, connection.fs().admin()))
          .lines()
          .forEach(line -> printLine(in, line));
      if (in.has("wait") || in.has("timeout")) {
        Drains.await(
            target,
            () -> drainOf(connection.fs().admin().inventory(), target),
            timeout,
            line -> printLine(in, line));
      }
    }
  }

  static void printTable(Invocation in, List<String> columns, Stream<List<String>> rows) {
    TextTable.print(
        in.terminal().out(),
        columns.stream().map(column -> column.toUpperCase(Locale.ROOT)).toList(),
        rows.map(row -> row.stream().map(in.terminal()::printable).toList()).toList());
  }

  private void list(Invocation in, ClusterAdmin admin) throws AshlarException {
    Inventory inventory = admin.inventory();
    PrintStream out = in.terminal().out();
    if (in.has("json")) {
      out.println(Json.pretty(entries(inventory, admin)));
      return;
    }
    printTables(in, inventory, admin);
    if (inventory.movement().pendingBlocks() > 0) {
      out.println(
          "Moving "
              + inventory.movement().pendingBlocks()
              + " blocks ("
              + Sizes.human(inventory.movement().pendingBytes())
              + ") for drains and rebalancing");
    }
  }

  static String notes(String... parts) {
    return Arrays.stream(parts).filter(part -> !part.isEmpty()).collect(Collectors.joining("; "));
  }

  private static void printLine(Invocation in, String line) {
    in.terminal().out().println(in.terminal().printable(line));
    in.terminal().out().flush();
  }
}
