package dev.ashlar.cli.status;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.Durations;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.message.JobStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import org.apache.commons.cli.Options;

/** {@code ashlar jobs}: shows the background jobs and the leader's duties. */
public final class JobsCommand extends DescribedCommand {
  public JobsCommand() {
    super(
        "jobs [--json]",
        "show the progress, last success and last error of background jobs",
        """
        Each job runs repeatedly. A run that finds nothing to do counts as a success.
        The counters start at zero again when a job moves to another process.
        """,
        "ashlar jobs");
  }

  @Override
  public Options options() {
    return ClusterOptions.all().addOption(JsonOutput.option());
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    in.operands(0, 0, "no operand");
    try (Connection connection = Connection.open(in)) {
      long nowMs = System.currentTimeMillis();
      JsonOutput.printTable(
          in,
          connection.fs().admin().jobs(),
          job -> job,
          List.of("JOB", "RUNS IN", "STATE", "PROGRESS", "LAST SUCCESS", "LAST ERROR"),
          job ->
              List.of(
                  job.name(),
                  job.runner(),
                  job.failing() ? "failing" : job.running() ? "running" : "idle",
                  progress(job),
                  ago(job.lastSuccessMs(), nowMs),
                  (ago(job.lastErrorMs(), nowMs)
                      + (job.lastError().isEmpty()
                          ? ""
                          : ": " + in.terminal().printable(job.lastError())))));
      return ExitCode.GOOD;
    }
  }

  private static String progress(JobStatus job) {
    return job.progress().isEmpty()
        ? Plural.of(job.rounds(), "run")
        : job.progress().stream()
            .map(count -> count.name().replace('_', ' ') + ": " + count.value())
            .collect(Collectors.joining(", "));
  }

  private static String ago(long ms, long nowMs) {
    return ms == 0 ? "-" : Durations.human(Duration.ofMillis(Math.max(0, nowMs - ms))) + " ago";
  }
}
