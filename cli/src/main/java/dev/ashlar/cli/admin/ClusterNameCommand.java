package dev.ashlar.cli.admin;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.status.Diagnoses;
import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.internal.health.ClusterName;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.util.List;
import org.apache.commons.cli.Options;

/** {@code ashlar cluster-name}: shows or sets the name with which notifications begin. */
public final class ClusterNameCommand extends DescribedCommand {
  public ClusterNameCommand() {
    super(
        "cluster-name [NAME]",
        "show or set the cluster's name, with which each notification begins",
        """
        The name has up to 63 letters, digits, spaces, dots, hyphens and underscores. It is only a label: 'health' and
        the console show it, and you can change it at any time. Without a name, notifications show the cluster's id.
        """,
        "ashlar cluster-name office");
  }

  @Override
  public Options options() {
    return ClusterOptions.all();
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> operands = in.operands(0, 1, "at most one NAME");
    if (!operands.isEmpty() && !ClusterName.fault(operands.getFirst()).isEmpty()) {
      throw new UsageException(ClusterName.fault(operands.getFirst()));
    }
    try (Connection connection = Connection.open(in)) {
      ClusterAdmin admin = connection.fs().admin();
      if (operands.isEmpty()) {
        String name = Diagnoses.fetch(admin).cluster();
        if (name.isEmpty()) {
          in.terminal()
              .err()
              .println("The cluster has no name. Give it one with 'ashlar cluster-name NAME'.");
        } else {
          in.terminal().out().println(name);
        }
      } else {
        var _ =
            admin.monitor(
                new AlertRequest.NameCluster(operands.getFirst()), MasterReply.Done.class);
        in.terminal().out().println("The cluster is now named '" + operands.getFirst() + "'.");
      }
      return ExitCode.GOOD;
    }
  }
}
