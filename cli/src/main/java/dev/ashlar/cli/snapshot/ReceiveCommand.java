package dev.ashlar.cli.snapshot;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.FileCommand;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.replication.DirectoryReplica;
import java.io.IOException;
import org.apache.commons.cli.Options;

/** {@code ashlar receive}: applies a stream to a directory. */
public final class ReceiveCommand extends FileCommand {
  public ReceiveCommand() {
    super(
        "receive [--force] DIR <STREAM",
        "apply a stream from 'send' to a directory",
        """
        A full stream needs a new or empty DIR. A stream of changes needs its base snapshot in DIR, and no
        changes since then. The snapshot appears only when all of it has arrived. After a truncated or damaged
        stream, DIR returns to its earlier state.
        """,
        "ashlar receive /projects < monday.stream");
  }

  @Override
  public Options options() {
    return ClusterOptions.all().addOption(SnapshotStreams.forceOption());
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    String path = Paths.normalize(CommandOptions.remote(in.operands(1, 1, "DIR").getFirst()));
    try (Connection connection = Connection.open(in)) {
      SnapshotStreams.receive(
          in,
          path,
          notices -> new DirectoryReplica(connection.fs(), RealWorld.INSTANCE, path, notices));
    }
    return ExitCode.GOOD;
  }
}
