package dev.ashlar.host.setup.install;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Plan;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.host.setup.membership.Invitation;
import dev.ashlar.protocol.security.IdentityRole;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** Makes the commands of this host, or of one user, use a cluster without flags. */
public final class ClientSetup {
  private ClientSetup() {}

  public static void run(Host host, Invocation in, Invitation invitation)
      throws UsageException, IOException, InterruptedException {
    for (String option : List.of("disk", "ssd", "master-disk", "address", "encrypt")) {
      if (in.has(option)) {
        throw new UsageException(
            "The invitation is for a client, so --"
                + option
                + " does not apply: invite without --client for a server");
      }
    }
    Path directory = host.configDirectory(in.terminal());
    Path credentials = directory.resolve("credentials").resolve(IdentityRole.CLIENT.label());
    Host.requireOurs(directory);
    if (!invitation.fits(credentials)
        || Files.exists(directory.resolve(host.serverConfig.getFileName()))) {
      throw new FailedException(ServerSetup.BELONGS_ELSEWHERE);
    }
    Plan plan = new Plan();
    plan.add(
        "Write the credentials of "
            + invitation.name()
            + " and the masters' addresses to "
            + directory,
        () -> {
          host.mark(directory);
          invitation.unpack(host, credentials);
          if (host.machine.isSuperuser() && host.succeeds("id", Host.USER)) {
            host.giveToService(credentials);
          }
          configure(host, directory, invitation.masters(), IdentityRole.CLIENT);
        });
    plan.add(
        "Connect to the cluster",
        () -> {
          try (Cluster cluster =
              new Cluster(
                  host,
                  new HostDefaults(invitation.masters(), credentials),
                  in.terminal(),
                  Duration.ofSeconds(20))) {
            cluster.describe();
          }
        });
    plan.execute(in);
  }

  /**
   * @param role of the credentials that commands use. Gateways always use those of a client
   */
  static void configure(Host host, Path directory, List<String> masters, IdentityRole role)
      throws IOException {
    Set<String> known = new LinkedHashSet<>(masters);
    HostDefaults earlier = HostDefaults.read(directory);
    if (earlier != null) {
      known.addAll(earlier.masters()); // the invitation may be an old one
    }
    host.write(
        directory.resolve(HostDefaults.FILE),
        """
        # The defaults of --cluster and --credentials.
        cluster=%s
        credentials=credentials/%s
        """
            .formatted(String.join(",", known), role.label()));
    Path environment = host.etc.resolve("environment");
    if (directory.equals(host.etc) && !Files.exists(environment)) {
      host.write(
          environment,
          """
          # All services of Ashlar read this file.
          ASHLAR_CREDENTIALS=%s
          ASHLAR_NBD_OPTIONS="--listen 127.0.0.1:10809"
          ASHLAR_S3_OPTIONS="--listen 127.0.0.1:7480"
          """
              .formatted(host.credentials.resolve(IdentityRole.CLIENT.label())));
    }
  }
}
