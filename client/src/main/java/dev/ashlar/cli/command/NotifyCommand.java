package dev.ashlar.cli.command;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.internal.Action;
import dev.ashlar.cli.internal.CommandOptions;
import dev.ashlar.cli.internal.CompoundCommand;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.NotifyTarget;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertReply.TargetStatus;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** {@code ashlar notify}: manages who is told about changes of health. */
final class NotifyCommand extends CompoundCommand {
  private static final Duration TEST_TIMEOUT = Duration.ofSeconds(45);
  private static final Duration TEST_POLL = Duration.ofMillis(500);

  NotifyCommand() {
    super(
        "notify",
        "send each change of health to a webhook, a mail address or a program",
        """
        A problem is sent with its remedy, and again when it gets much worse or is resolved. Failed deliveries are retried.
        Any server may send, so each host needs a route to the webhook, a working sendmail, or the program.
        """,
        "ashlar notify add --mail ops@example.org",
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
            CommandOptions.value("webhook", "URL", "POST the changes as JSON"),
            CommandOptions.value("mail", "ADDRESS", "mail them with the host's sendmail"),
            CommandOptions.value(
                "command",
                "PROGRAM",
                "run it with that JSON as input; it must be in /etc/ashlar/notify.d, or be linked there")),
        Action.of(
            "list",
            "show the targets, and what waits for them",
            NotifyCommand::list,
            JsonOutput.option()),
        Action.of("rm ID", "remove a target", NotifyCommand::remove),
        Action.withExitCode(
            "test [ID]",
            "send a test message from each host, to one target or all",
            NotifyCommand::test));
  }

  private static void add(Invocation in) throws UsageException, IOException {
    List<NotifyTarget> given = new ArrayList<>();
    for (NotifyTarget.Kind kind : NotifyTarget.Kind.values()) {
      for (String address :
          Objects.requireNonNullElse(in.line().getOptionValues(kind.label()), new String[0])) {
        given.add(new NotifyTarget(0, kind, address));
      }
    }
    if (given.size() != 1) {
      throw new UsageException("Give one of --webhook URL, --mail ADDRESS and --command PROGRAM");
    }
    NotifyTarget wanted = given.getFirst();
    if (!wanted.fault().isEmpty()) {
      throw new UsageException("--" + wanted.kind().label() + " " + wanted.fault());
    }
    try (Connection connection = Connection.open(in)) {
      for (TargetStatus added :
          connection
              .fs()
              .admin()
              .monitor(new AlertRequest.AddTarget(wanted), AlertReply.Targets.class)
              .targets()) {
        in.terminal()
            .out()
            .printf(
                "Added %s. Try it with 'ashlar notify test %s'.%n",
                Terminal.harmless(added.target().describe()), added.target().id());
      }
    }
  }

  private static List<TargetStatus> targets(Connection connection) throws IOException {
    return connection
        .fs()
        .admin()
        .monitor(new AlertRequest.ListTargets(), AlertReply.Targets.class)
        .targets();
  }

  /** The components are the JSON fields. */
  private record Row(
      long id,
      String kind,
      String address,
      int waiting,
      @Nullable String lastDelivery,
      int failures,
      String error) {
    static Row of(TargetStatus s) {
      String time =
          s.deliveredMs() == 0 ? null : Instant.ofEpochSecond(s.deliveredMs() / 1000).toString();
      return new Row(
          s.target().id(),
          s.target().kind().label(),
          s.target().address(),
          s.waiting(),
          time,
          s.failures(),
          s.error());
    }
  }

  private static void list(Invocation in) throws UsageException, IOException {
    try (Connection connection = Connection.open(in)) {
      JsonOutput.printTable(
          in,
          targets(connection).stream().map(Row::of).toList(),
          row -> row,
          List.of("ID", "KIND", "ADDRESS", "LAST DELIVERY", "WAITING", "STATE"),
          row ->
              List.of(
                  "" + row.id,
                  row.kind,
                  Terminal.harmless(withoutSecrets(row.address)),
                  Objects.requireNonNullElse(row.lastDelivery, "-"),
                  "" + row.waiting,
                  row.failures == 0
                      ? "ok"
                      : Plural.of(row.failures, "failure") + "; " + Terminal.harmless(row.error)));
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
