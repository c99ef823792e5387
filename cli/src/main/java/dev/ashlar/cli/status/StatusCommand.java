package dev.ashlar.cli.status;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.protocol.message.MonitorReply;
import java.io.IOException;
import java.time.Duration;
import org.apache.commons.cli.Options;

/** {@code ashlar status}: shows an overview of the whole cluster. */
public final class StatusCommand extends DescribedCommand {
  private static final Duration MASTER_DEADLINE = Duration.ofSeconds(15);

  public StatusCommand() {
    super(
        "status [--groups] [--json]",
        "show health, masters, servers, disks, gateways, mounts, redundancy and rebuild progress",
        "",
        "ashlar status",
        "ashlar status --json");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(CommandOptions.flag("groups", "also list each placement group"))
        .addOption(CommandOptions.flag("json", "print one JSON object"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    in.operands(0, 0, "no operand");
    try (Connection connection = Connection.open(in, MASTER_DEADLINE)) {
      var status = connection.fs().admin().status();
      HealthView health = HealthView.fetch(connection.fs(), status);
      MonitorReply.Processes processes =
          health.mayFail() == null
              ? MonitorReply.Processes.NONE
              : ProcessesQuery.fetch(connection.fs().admin());
      if (in.has("json")) {
        in.terminal().out().println(Json.pretty(StatusJson.of(status, health, processes)));
      } else {
        new StatusPage(status, health, processes, in.terminal().out()).print(in.has("groups"));
      }
      return ExitCode.GOOD;
    }
  }
}
