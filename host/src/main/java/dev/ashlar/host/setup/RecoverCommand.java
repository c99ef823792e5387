package dev.ashlar.host.setup;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.admin.Confirmation;
import dev.ashlar.host.admin.MetadataCommand;
import dev.ashlar.host.setup.install.HostRecovery;
import dev.ashlar.host.setup.machine.Host;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import org.apache.commons.cli.Options;

/** {@code ashlar recover}: brings a cluster back after the loss of a majority of its masters. */
public final class RecoverCommand extends DescribedCommand {
  private final Host host;
  private final MetadataCommand.LocalClusters local;

  public RecoverCommand(Host host, MetadataCommand.LocalClusters local) {
    super(
        "recover [--yes] [--master-disk DISK] [--servers HOST,...] [--dir D]",
        "bring the cluster back after the loss of a majority of its masters",
        """
        Run it on one server, best on one whose master has survived. It takes the newest metadata from that master or from the disks,
        says what would be lost, and asks. It then starts a new master, resumes writes, and names the command with which each other host rejoins.
        It keeps the directory that it replaces, and refuses while a majority of the masters runs.
        After an interruption, run the command again.
        """,
        "ashlar recover",
        "ashlar recover --dir /tmp/try --yes");
    this.host = host;
    this.local = local;
  }

  @Override
  public Options options() {
    return CommandOptions.add(
        new Options(),
        CommandOptions.flag(
            "yes", "do not ask; without a terminal, the command otherwise only reports"),
        CommandOptions.value(
            "master-disk",
            "DISK",
            "a blank device or a directory for the metadata (default: beside the lost master)"),
        CommandOptions.value(
            "servers",
            "HOST,...",
            "addresses of further chunk servers to read, if this host does not know them"),
        CommandOptions.value("dir", "D", "recover the cluster of 'ashlar up' in D, and start it"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    in.operands(0, 0, "options only");
    if (in.has("dir")) {
      if (in.has("servers") || in.has("master-disk")) {
        throw new UsageException("--dir cannot be combined with --servers or --master-disk");
      }
      Path dir = Path.of(in.text("dir", "")).toAbsolutePath().normalize();
      if (local.masters(dir).isEmpty()) {
        throw new FailedException(
            "There is no cluster of 'ashlar up' in "
                + dir
                + ". For the directory of one master, see 'ashlar metadata recover'");
      }
      local.recover(dir, in.terminal(), Confirmation.of(in));
      return ExitCode.GOOD;
    }
    if (!Host.isMarked(host.etc)) {
      throw new FailedException(
          "This host was not set up by 'ashlar init' or 'ashlar join'. For a cluster of 'ashlar up', add --dir. After a reinstallation, run 'ashlar init' with the same disks first. For masters that were set up by hand, see 'ashlar metadata recover'");
    }
    try (Closeable _ = host.lock()) {
      new HostRecovery(host, in).run();
    }
    return ExitCode.GOOD;
  }
}
