package dev.ashlar.cli.admin;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.message.ScrubReply;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.commons.cli.Option;

/** scrub: starts a scrub of all disks, or shows its progress and findings. */
public final class ScrubCommand extends CompoundCommand {
  private static final long POLL_MS = 500;
  private static final int ABSENT_POLLS = 10;

  public ScrubCommand() {
    super(
        "scrub",
        "verify checksums and parity on all disks, or show the progress",
        """
        Chunk servers scrub every block in the background once in each --scrub-period, and damaged blocks are rebuilt.
        'status' and --wait exit with 1 if parity does not match data, which needs an operator.
        """,
        "ashlar scrub start --wait",
        "ashlar scrub status");
  }

  @Override
  public List<Action> subcommands() {
    Option wait =
        CommandOptions.flag(
            "wait", "wait until the available disks have finished the requested scrub");
    Option json = CommandOptions.flag("json", "print one JSON object");
    return List.of(
        Action.withExitCode(
            "start",
            "begin a new pass on every disk now, also outside --scrub-hours",
            in -> run(in, true),
            wait,
            json),
        Action.withExitCode(
            "status", "show the progress and the findings", in -> run(in, false), wait, json));
  }

  private static int run(Invocation in, boolean start)
      throws UsageException, IOException, InterruptedException {
    ScrubView view;
    try (Connection connection = Connection.open(in)) {
      ScrubReply.Status status =
          start ? connection.fs().admin().startScrub() : connection.fs().admin().scrubStatus();
      view = ScrubView.of(in.has("wait") ? await(connection.fs(), status) : status);
    }
    boolean onlyStarted = start && !in.has("wait");
    PrintStream out = in.terminal().out();
    if (in.has("json")) {
      out.println(Json.pretty(view));
    } else if (onlyStarted) {
      out.println(
          "Scrub requested on "
              + view.disks().size()
              + " disks. Follow it with 'ashlar scrub status'.");
    } else {
      view.print(out);
    }
    return onlyStarted || view.mismatchedChunks().isEmpty() ? ExitCode.GOOD : ExitCode.FAILED;
  }

  private static ScrubReply.Status await(AshlarFileSystem fs, ScrubReply.Status first)
      throws IOException, InterruptedException {
    // A new leader has not heard from every disk yet: give those a moment before leaving them out.
    int pollsLeft = ABSENT_POLLS;
    for (ScrubReply.Status status = first; ; status = fs.admin().scrubStatus()) {
      if (ScrubView.of(status).running()) {
        pollsLeft = ABSENT_POLLS;
      } else if (status.disks().stream().allMatch(d -> d.report() != null) || --pollsLeft == 0) {
        if (status.request() < first.request()) {
          throw new FailedException("The leader changed before the scrub began: start it again");
        }
        return status;
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MS);
    }
  }
}
