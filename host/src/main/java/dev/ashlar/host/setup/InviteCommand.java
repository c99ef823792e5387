package dev.ashlar.host.setup;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.host.setup.membership.Invitation;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.apache.commons.cli.Options;

/** {@code ashlar invite}: prints an {@link Invitation}. The cluster does not change. */
public final class InviteCommand extends DescribedCommand {
  public InviteCommand() {
    super(
        "invite NAME [--client|--replication]",
        "print an invitation for another host",
        """
        Keep it secret: a server's invitation holds the key of the CA, and a client's gives access to all files.
        An invitation for replication also gives access to the S3 keys. 'ashlar security issue' makes credentials with limits.
        """,
        "ashlar invite host2 | ssh host2 ashlar join - --disk /dev/sdb --disk /dev/sdc",
        "ashlar invite laptop --client | ssh laptop ashlar join -",
        "ssh site2 ashlar invite site1 --replication | ashlar replication add site /buckets --volumes --s3-keys");
  }

  @Override
  public Options options() {
    return new Options()
        .addOption(CommandOptions.flag("client", "for a host that only uses the cluster"))
        .addOption(
            CommandOptions.flag("replication", "for 'ashlar replication add' at another site"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    Host host = Host.LOCAL;
    String name = Invitation.checkName(in.operands(1, 1, "the NAME of the new host").getFirst());
    if (in.has("client") && in.has("replication")) {
      throw new UsageException("Give either --client or --replication");
    }
    boolean forServer = !in.has("client") && !in.has("replication");
    if (!Files.isReadable(host.ca.resolve(CertificateAuthority.KEY_FILE))) {
      throw new FailedException(
          "Cannot read the CA in "
              + host.ca
              + ": run this command as root on a server of the cluster");
    }
    Path temporary = host.temporaryDirectory();
    try (Cluster cluster = Cluster.open(host, in.terminal())) {

      if (!forServer) {
        if (cluster.server(name).isPresent()) {
          throw new FailedException(name + " is the name of a server: give the client another one");
        }
        host.machine.issue(
            host.ca,
            PeerIdentity.of(
                name, in.has("client") ? IdentityRole.CLIENT : IdentityRole.REPLICATION),
            List.of(),
            temporary,
            Instant.now());
      }
      List<String> peers =
          cluster.status().masters().stream()
              .map(master ->
                  master.name() + "=" + master.raftAddress() + "/" + master.clientAddress())
              .toList();
      in.terminal()
          .out()
          .println(
              Invitation.of(
                      name,
                      peers,
                      host.requiresEncryption(in.terminal()),
                      forServer ? host.ca : temporary)
                  .encode());
    } finally {
      LocalFiles.delete(temporary);
    }
    return ExitCode.GOOD;
  }
}
