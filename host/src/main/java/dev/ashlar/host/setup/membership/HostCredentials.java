package dev.ashlar.host.setup.membership;

import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Writes the credentials of a server from its own copy of the CA. Repeating a setup is a renewal:
 * only a new invitation ends a revocation of the host's name.
 */
public final class HostCredentials {
  private HostCredentials() {}

  public static void issue(Host host, String name, String address, @Nullable Instant invited)
      throws IOException {
    Instant firstIssue = firstIssue(host, name, invited);
    Host.makeDirectory(host.credentials, 0755);
    List<String> hosts =
        Stream.of(name, address.replaceAll("[\\[\\]]", ""))
            .filter(text -> !text.contains("_"))
            .distinct()
            .toList();
    for (IdentityRole role : EnumSet.complementOf(EnumSet.of(IdentityRole.REPLICATION))) {
      Path directory = host.credentials.resolve(role.label());
      host.machine.issue(host.ca, PeerIdentity.of(name, role), hosts, directory, firstIssue);
      if (role != IdentityRole.ADMIN) {
        host.giveToService(directory);
      }
    }
  }

  /** The later of the invitation and the issue of the host's credentials, or else the present. */
  public static Instant firstIssue(Host host, String name, @Nullable Instant invited) {
    return Stream.concat(
            Stream.ofNullable(invited),
            Stream.of(IdentityRole.values())
                .flatMap(role -> identity(host.credentials.resolve(role.label())))
                .filter(identity -> identity.name().equals(name))
                .map(PeerIdentity::issued))
        .max(Comparator.naturalOrder())
        .orElseGet(Instant::now);
  }

  private static Stream<PeerIdentity> identity(Path directory) {
    try {
      return Stream.of(Credentials.load(directory).identity());
    } catch (AshlarException missingOrDamaged) {
      return Stream.empty();
    }
  }
}
