package dev.ashlar.cli.command;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.SnapshotOperand;
import dev.ashlar.cli.transfer.SnapshotStreams;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.replication.DirectoryReplica;
import java.io.IOException;
import java.util.List;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.NullMarked;

/** {@code ashlar send}: writes a snapshot of a directory as a stream. */
@NullMarked
public final class SendCommand implements CliCommand {
  @Override
  public String name() {
    return "send";
  }

  @Override
  public boolean takesFileNames() {
    return true;
  }

  @Override
  public String summary() {
    return "write a snapshot, or its changes, to standard output";
  }

  @Override
  public String arguments() {
    return "DIR@NAME [--since OLD] >STREAM";
  }

  @Override
  public String details() {
    return """
    The stream has checksums, and keeps holes, links, owners, extended attributes and ACLs. It is neither
    compressed nor encrypted. 'ashlar receive' reads it; 'ashlar replicate' does both regularly.
    """;
  }

  @Override
  public Options options() {
    return Connection.options()
        .addOption(SnapshotStreams.sinceOption())
        .addOption(
            null, "no-clones", false, "send cloned data in full, for a receiver of version 0.4.0");
  }

  @Override
  public List<String> examples() {
    return List.of(
        "bin/ashlar send /projects@monday > monday.stream",
        "bin/ashlar send /projects@tuesday --since monday | ssh site2 ashlar receive /projects");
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
