package dev.ashlar.host.setup;

import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.setup.install.ClientSetup;
import dev.ashlar.host.setup.install.ServerSetup;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.membership.Invitation;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.commons.cli.Options;

/** {@code ashlar join}: makes this host a server or a client, as its invitation says. */
public final class JoinCommand extends DescribedCommand {
  private final Host host;

  public JoinCommand(Host host) {
    super(
        "join FILE|- [--disk DISK]... [--ssd DISK]... [--dry-run]",
        "add this host to a cluster",
        """
        Reads the output of 'ashlar invite'. A server is set up as by 'ashlar init', and encrypts if the inviting host does.
        When the third server joins, the cluster gets three masters. A host that joins under the name of a dead one replaces it.
        For a client, a user other than root keeps the settings in ~/.config/ashlar.
        After an interruption, run the command again.
        """,
        "ashlar join invitation.txt --disk /dev/sdb --disk /dev/sdc");
    this.host = host;
  }

  @Override
  public Options options() {
    return ServerSetup.options();
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    String file =
        in.operands(1, 1, "the FILE with the invitation, or - for standard input").getFirst();
    Invitation invitation;
    try (InputStream opened = file.equals("-") ? null : Files.newInputStream(Path.of(file))) {
      invitation = Invitation.read(opened == null ? in.terminal().in() : opened);
    }
    if (!invitation.isForServer()) {
      ClientSetup.run(host, in, invitation);
      return ExitCode.GOOD;
    }
    try (Closeable _ = host.lock()) {
      new ServerSetup(host, in, invitation).run();
    }
    return ExitCode.GOOD;
  }
}
