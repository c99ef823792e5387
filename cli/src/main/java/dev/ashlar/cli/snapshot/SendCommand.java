package dev.ashlar.cli.snapshot;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.FileCommand;
import dev.ashlar.cli.remote.SnapshotOperand;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.replication.DirectoryReplica;
import java.io.IOException;
import org.apache.commons.cli.Options;

/** {@code ashlar send}: writes a snapshot of a directory as a stream. */
public final class SendCommand extends FileCommand {
  public SendCommand() {
    super(
        "send DIR@NAME [--since OLD] >STREAM",
        "write a snapshot, or its changes, to standard output",
        """
        The stream has checksums, and keeps holes, links, owners, extended attributes and ACLs. It is neither
        compressed nor encrypted. 'ashlar receive' reads it; 'ashlar replicate' does both regularly.
        """,
        "ashlar send /projects@monday > monday.stream",
        "ashlar send /projects@tuesday --since monday | ssh site2 ashlar receive /projects");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(SnapshotStreams.sinceOption())
        .addOption(
            null,
            "no-clones",
            false,
            "send cloned data in full, for an older receiver that cannot read clones");
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    SnapshotOperand snapshot = SnapshotOperand.parse(in.operands(1, 1, "DIR@NAME").getFirst());
    try (Connection connection = Connection.open(in)) {
      SnapshotStreams.send(
          in,
          snapshot.path(),
          snapshot.name(),
          notices -> {
            var _ = SnapshotOperand.directory(connection.fs(), snapshot.path());
            return new DirectoryReplica(
                connection.fs(), RealWorld.INSTANCE, snapshot.path(), notices);
          });
    }
    return ExitCode.GOOD;
  }
}
