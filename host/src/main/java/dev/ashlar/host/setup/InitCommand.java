package dev.ashlar.host.setup;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.setup.install.ServerSetup;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.membership.Invitation;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.protocol.security.PemFiles;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar init}: founds a cluster on this host. */
public final class InitCommand extends DescribedCommand {
  private final Host host;

  public InitCommand(Host host) {
    super(
        "init --disk DISK... [--ssd DISK]... [--encrypt] [--dry-run]",
        "create a cluster on this host",
        """
        Formats and mounts the devices, creates a CA, and starts a master and a chunk server under systemd.
        If the disks hold a cluster that has lost its masters, it brings that cluster back, from its backup if need be.
        Any other device that is not blank is refused. After an interruption, run the command again.
        'ashlar invite' adds further hosts.
        """,
        "ashlar init --disk /dev/sdb --disk /dev/sdc --ssd /dev/nvme0n1",
        "ashlar init --disk /dev/sdb --master-disk /dev/nvme0n1 --encrypt --dry-run");
    this.host = host;
  }

  @Override
  public Options options() {
    return ServerSetup.options()
        .addOption(
            CommandOptions.value(
                "name", "NAME", "this host's name in the cluster (default: its host name)"))
        .addOption(
            CommandOptions.value(
                "ca",
                "DIR",
                "use this CA, such as a copy of /etc/ashlar/ca of the earlier cluster"))
        .addOption(
            CommandOptions.value(
                "servers",
                "HOST,...",
                "for a recovery: addresses of further hosts to read the backup from; they need the same CA"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    in.operands(0, 0, "no operand; give --disk for each disk");
    try (Closeable _ = host.lock()) {
      ChunkServerConfig server = host.server(in.terminal());
      String name =
          Invitation.checkName(in.text("name", server == null ? host.name() : server.name()));
      new ServerSetup(host, in, invitation(name, in.text("ca"))).run();
    }
    return ExitCode.GOOD;
  }

  /** The first host invites itself, with the given CA, that of an earlier run, or a new one. */
  private Invitation invitation(String name, @Nullable String ca) throws IOException {
    if (ca != null) {
      host.machine.requireCa(Path.of(ca));
      return Invitation.of(name, List.of(), false, Path.of(ca));
    }
    if (Files.exists(host.ca.resolve(PemFiles.CA))) {
      return Invitation.of(name, List.of(), false, host.ca);
    }
    Path temporary = host.temporaryDirectory();
    try {
      host.machine.createCa(temporary);
      return Invitation.of(name, List.of(), false, temporary);
    } finally {
      LocalFiles.delete(temporary);
    }
  }
}
