package dev.ashlar.cli.admin;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.Confirmation;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.message.JournalReply.JournalInfo;
import java.io.IOException;
import java.io.PrintStream;
import java.util.Arrays;
import java.util.List;

/** journal: lists fsync journals, or salvages one that cannot be recovered. */
public final class JournalsCommand extends CompoundCommand {
  /** A journal in the JSON output. */
  public record Row(String path, long inode, List<String> disks, String state, String problem) {
    static Row of(JournalInfo journal) {
      String state = journal.leased() ? "writing" : "recovering";
      return new Row(
          journal.path(),
          journal.inode(),
          Arrays.stream(journal.disks()).mapToObj(DiskName::id).toList(),
          journal.problem().isEmpty() ? state : "stuck",
          journal.problem());
    }
  }

  public JournalsCommand() {
    super(
        "journal",
        "list fsync journals, or salvage one that cannot be recovered",
        """
        A journal holds the last seconds of a file's fsyncs and is recovered automatically. If all its
        disks are unavailable, it is stuck and the file cannot be opened.
        """,
        "ashlar journal list",
        "ashlar journal salvage /.volumes/disk");
  }

  @Override
  public List<Action> subcommands() {
    return List.of(
        Action.withExitCode(
            "list",
            "list the open journals; exit with 1 if one is stuck",
            JournalsCommand::list,
            JsonOutput.option()),
        Action.of(
            "salvage REMOTE",
            "permanently give up the journalled writes that cannot be read, so that the file opens again",
            JournalsCommand::salvage,
            Confirmation.option()));
  }

  private static void salvage(Invocation in) throws UsageException, IOException {
    String path = CommandOptions.remote(in.operands().getFirst());
    try (Connection connection = Connection.open(in)) {
      AshlarFileSystem fs = connection.fs();
      long inode = fs.resolve(path).attr().inode();
      Confirmation.require(
          in,
          "This gives up the unreadable writes of "
              + Terminal.harmless(path)
              + " for good, even if their disks return.");
      String outcome;
      try (Progress progress = Progress.start("salvage", in.terminal(), true)) {
        progress.stage("reading the replicas of the journal");
        outcome = fs.admin().salvageJournal(inode);
      }
      in.terminal().out().println(Terminal.harmless(outcome));
    }
  }

  private static int list(Invocation in) throws UsageException, IOException {
    try (Connection connection = Connection.open(in)) {
      List<Row> rows = connection.fs().admin().journals().stream().map(Row::of).toList();
      if (in.has("json")) {
        in.terminal().out().println(Json.pretty(rows));
      } else {
        print(rows, in.terminal().out());
      }
      return rows.stream().allMatch(row -> row.problem.isEmpty()) ? ExitCode.GOOD : ExitCode.FAILED;
    }
  }

  private static void print(List<Row> rows, PrintStream out) {
    if (rows.isEmpty()) {
      out.println("No journal is open");
    }
    for (Row row : rows) {
      out.printf(
          "%-10s  %s  %s%n", row.state, String.join(",", row.disks), Terminal.harmless(row.path));
      if (!row.problem.isEmpty()) {
        out.println("  " + Terminal.harmless(row.problem));
      }
    }
  }
}
