package dev.ashlar.cli.notify;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.protocol.internal.notify.DeliveryFailure;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertReply.TargetStatus;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;

/** {@code ashlar notify}: manages who is told about changes of health. */
public final class NotifyCommand extends CompoundCommand {
  private static final Duration TEST_TIMEOUT = Duration.ofSeconds(45);
  private static final Duration TEST_POLL = Duration.ofMillis(500);

  public NotifyCommand() {
    super(
        "notify",
        "send each change of health by chat, push message, mail or a program",
        """
        A problem is sent with its remedy, and again when it gets much worse or is resolved. Failed deliveries are retried.
        Any server may send, so each host needs a route to the webhook, a working sendmail, or the program.
        A ping lets an outside monitor notice that the whole cluster has stopped. To change the settings of a target,
        add its address again with all of them.
        """,
        "ashlar notify add --mail ops@example.org --from ashlar@example.org",
        "ashlar notify add --webhook https://ntfy.example.org/storage --token-file token.txt",
        "ashlar notify add --ping https://hc-ping.com/UUID --every 5m",
        "ashlar notify test",
        "ashlar notify list",
        "ashlar notify rm 1");
  }

  @Override
  public List<Action> subcommands() {
    return List.of(
        Action.of(
            "add",
            "add a target, and send it the present problems",
            NotifyCommand::add,
            TargetArguments.options()),
        Action.of(
            "list",
            "show the targets, their waiting messages and their last failures",
            NotifyCommand::list,
            JsonOutput.option()),
        Action.of("rm ID", "remove a target", NotifyCommand::remove),
        Action.withExitCode(
            "test [ID]",
            "send a test message from each host, to one target or all",
            NotifyCommand::test));
  }

  private static void add(Invocation in) throws UsageException, IOException {
    NotifyTarget wanted = TargetArguments.parse(in);
    try (Connection connection = Connection.open(in)) {
      boolean exists =
          targets(connection).stream()
              .map(TargetStatus::target)
              .anyMatch(
                  old -> old.kind() == wanted.kind() && old.address().equals(wanted.address()));
      if (exists && !TargetArguments.hasSettings(in)) {
        in.terminal().out().println("This target exists already: see 'ashlar notify list'.");
        return;
      }
      AlertRequest request = new AlertRequest.ConfigureTarget(wanted);
      for (TargetStatus status :
          connection.fs().admin().monitor(request, AlertReply.Targets.class).targets()) {
        NotifyTarget target = status.target();
        in.terminal()
            .out()
            .printf(
                "%s %s%s. Try it with %s.%n",
                exists ? "Changed" : "Added",
                Terminal.harmless(target.describe()),
                target.kind() == NotifyTarget.Kind.WEBHOOK
                    ? " with the format " + target.settings().format().label()
                    : "",
                ShellWords.command("ashlar notify test %s", target.id()));
      }
    }
  }

  private static List<DeliveryFailure> failures(Connection connection) throws IOException {
    return connection
        .fs()
        .admin()
        .monitor(new AlertRequest.ListFailures(), AlertReply.Failures.class)
        .all();
  }

  private static List<TargetStatus> targets(Connection connection) throws IOException {
    return connection
        .fs()
        .admin()
        .monitor(new AlertRequest.ListTargets(), AlertReply.Targets.class)
        .targets();
  }

  private static void list(Invocation in) throws UsageException, IOException {
    List<ListedTarget> rows;
    try (Connection connection = Connection.open(in)) {
      List<DeliveryFailure> failures = failures(connection);
      rows = targets(connection).stream().map(status -> ListedTarget.of(status, failures)).toList();
    }
    JsonOutput.printTable(
        in,
        rows,
        row -> row,
        List.of("ID", "KIND", "ADDRESS", "LAST DELIVERY", "WAITING", "STATE"),
        row ->
            List.of(
                "" + row.id(),
                row.kindWithSettings(),
                Terminal.harmless(withoutSecrets(row.address())),
                Objects.requireNonNullElse(row.lastDelivery(), "-"),
                "" + row.waiting(),
                Terminal.harmless(row.state())));
    if (!in.has("json")) {
      rows.stream()
          .flatMap(row -> row.failureLine().stream())
          .forEach(line -> in.terminal().out().println(Terminal.harmless(line)));
    }
  }

  /** The table is pasted into tickets, and the password, path and query of a URL are secrets. */
  static String withoutSecrets(String address) {
    return address.replaceFirst("^(\\w+://)(?:[^/?#]*@)?([^/?#]*).*", "$1$2/...");
  }

  private static long id(Invocation in) throws UsageException {
    return Invocation.integer("ID", in.operands().getFirst(), 1, Integer.MAX_VALUE);
  }

  private static void remove(Invocation in) throws UsageException, IOException {
    long id = id(in);
    try (Connection connection = Connection.open(in)) {
      var _ =
          connection
              .fs()
              .admin()
              .monitor(new AlertRequest.RemoveTarget(id), MasterReply.Done.class);
    }
  }

  private static int test(Invocation in) throws UsageException, IOException, InterruptedException {
    List<Long> ids = in.operands().isEmpty() ? List.of() : List.of(id(in));
    try (Connection connection = Connection.open(in)) {
      if (ids.isEmpty()) {
        ids = targets(connection).stream().map(status -> status.target().id()).toList();
      }
      if (ids.isEmpty()) {
        throw new FailedException("There is no target: run 'ashlar notify add' first");
      }
      for (long id : ids) {
        var _ =
            connection
                .fs()
                .admin()
                .monitor(new AlertRequest.TestTarget(id), MasterReply.Done.class);
      }
      boolean sent = true;
      for (TargetStatus status : awaitTests(connection, ids)) {
        if (status.tests().isEmpty()) {
          throw new FailedException("The leader changed during the test: run it again");
        }
        for (AlertReply.Test test : status.tests()) {
          String error = Objects.requireNonNullElse(test.error(), "the host did not answer");
          sent &= error.isEmpty();
          in.terminal()
              .out()
              .println(
                  Terminal.harmless(
                      status.target().describe()
                          + " from "
                          + test.host()
                          + ": "
                          + (error.isEmpty() ? "sent" : "FAILED: " + error)));
        }
      }
      return sent ? ExitCode.GOOD : ExitCode.FAILED;
    }
  }

  private static List<TargetStatus> awaitTests(Connection connection, List<Long> ids)
      throws IOException, InterruptedException {
    long endNs = System.nanoTime() + TEST_TIMEOUT.toNanos();
    while (true) {
      List<TargetStatus> tested =
          targets(connection).stream()
              .filter(status -> ids.contains(status.target().id()))
              .toList();
      if (System.nanoTime() - endNs >= 0
          || tested.stream()
              .flatMap(status -> status.tests().stream())
              .allMatch(test -> test.error() != null)) {
        return tested;
      }
      Thread.sleep(TEST_POLL);
    }
  }
}
