package dev.ashlar.cli.admin;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.ActionCommand;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.output.ProgressNotice;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.status.StatusPage;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;

/** {@code ashlar masters}: changes Raft membership, transfers leadership, or takes a snapshot. */
public final class MastersCommand extends ActionCommand {
  /** Progress renews it. A master gives up on its own stalled snapshot earlier, with a cause. */
  private static final Duration MASTER_DEADLINE = Duration.ofMinutes(3);

  public MastersCommand() {
    super(
        "masters",
        "list, add, remove or replace the masters of a running cluster, or change its leader",
        """
        'masters' manages the masters of a running cluster. 'ashlar master' runs the process of one master.
        'ashlar init', 'join' and 'leave' add and remove the masters of their hosts automatically.
        'masters snapshot' runs on the first master in --cluster that answers. It is not a backup: use
        'ashlar metadata backup' for that.
        """,
        "ashlar masters list",
        "ashlar masters transfer master-2",
        "ashlar masters replace master-3 master-4 10.0.0.4:7425 10.0.0.4:7420",
        "ashlar masters add master-4 10.0.0.4:7425 10.0.0.4:7420",
        "ashlar masters remove master-4",
        "ashlar masters snapshot");
  }

  @Override
  public List<Action> subcommands() {
    return List.of(
        Action.of(
            "list",
            "show each master's addresses and role",
            MastersCommand::list,
            JsonOutput.option()),
        Action.of(
            "add NAME RAFT-ADDRESS CLIENT-ADDRESS",
            "add a master that is already running with --join",
            request(x -> new AdminRequest.AddMaster(x.get(0), x.get(1), x.get(2)))),
        Action.of(
            "remove NAME",
            "remove a master permanently",
            request(x -> new AdminRequest.RemoveMaster(x.getFirst()))),
        Action.of(
            "replace OLD NEW RAFT-ADDRESS CLIENT-ADDRESS",
            "replace a lost master with a new one that is running with --join",
            request(x -> new AdminRequest.ReplaceMaster(x.get(0), x.get(1), x.get(2), x.get(3)))),
        Action.of(
            "transfer NAME",
            "make this master the leader",
            request(x -> new AdminRequest.TransferLeadership(x.getFirst()))),
        Action.of(
            "snapshot",
            "write a Raft snapshot, so that old log files can be deleted",
            request(_ -> new AdminRequest.WriteSnapshot())));
  }

  private static void list(Invocation in) throws UsageException, IOException {
    try (Connection connection = Connection.open(in)) {
      ClusterStatus status = connection.fs().admin().status();
      JsonOutput.printTable(
          in,
          status.masters(),
          master -> master,
          StatusPage.MASTER_COLUMNS,
          master -> StatusPage.row(status, master));
    }
  }

  private static Action.Task request(Function<List<String>, AdminRequest> ofOperands) {
    return in -> {
      try (Connection connection = Connection.open(in, MASTER_DEADLINE)) {
        String outcome =
            connection
                .fs()
                .admin()
                .administer(ofOperands.apply(in.operands()), new ProgressNotice(in.terminal()));
        in.terminal().out().println(outcome);
      }
    };
  }
}
