package dev.ashlar.cli.status;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import java.io.IOException;
import java.time.Duration;
import org.apache.commons.cli.Options;

/** {@code ashlar health}: prints the health verdict and its reasons. */
public final class HealthCommand extends DescribedCommand {
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(15);

  public HealthCommand() {
    super(
        "health [--json] [--timeout 15s]",
        "report OK, WARN or ERROR, with reasons, remedies and failure tolerance",
        """
        Exits with 0 for OK, 1 for WARN (the cluster needs attention) and 2 for ERROR (data cannot be
        read or written, or no leader answers). Problems are grouped under their cause, such as an absent host.
        Each has a stable code for scripts. "tolerates" says how many more disks or hosts can fail at once, whichever
        they are, while all data stays readable and a majority of the masters runs.
        "absorbs" says whether the lost blocks could then be rebuilt without new hardware.
        """,
        "ashlar health",
        "ashlar health --json | jq -r '.reasons[].code'");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(CommandOptions.flag("json", "print one JSON object"))
        .addOption(
            CommandOptions.value("timeout", "TIME", "how long to wait for a leader (default 15s)"));
  }

  @Override
  public int run(Invocation in) throws UsageException {
    in.operands(0, 0, "no operand");
    Duration timeout = in.duration("timeout", DEFAULT_TIMEOUT);
    if (!timeout.isPositive()) {
      throw new UsageException("--timeout must be greater than zero");
    }
    HealthView health;
    try (Connection connection = Connection.open(in, timeout)) {
      health = HealthView.fetch(connection.fs());
    } catch (IOException e) {
      health = HealthView.failed(e); // the usual exit code 1 would mean WARN
    }
    if (in.has("json")) {
      in.terminal().out().println(Json.pretty(health));
    } else {
      health.print(in.terminal().out());
    }
    return health.exitCode();
  }
}
