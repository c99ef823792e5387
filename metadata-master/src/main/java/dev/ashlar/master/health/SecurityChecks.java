package dev.ashlar.master.health;

import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.Exposure;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Warns of expiring certificates, and of a cluster on a network without any. */
public final class SecurityChecks {
  private static final Duration NOTICE = Duration.ofDays(30);

  private SecurityChecks() {}

  /** Covers the leader's certificate and those of the servers and clients connected to it. */
  public static List<Problem> reasons(
      @Nullable Credentials credentials, Supplier<ClusterStatus> cluster, Instant now) {
    if (credentials == null) {
      ClusterStatus status = cluster.get();
      return exposed(
          Stream.concat(
                  status.masters().stream()
                      .flatMap(m -> Stream.of(m.clientAddress(), m.raftAddress())),
                  status.servers().stream().map(ClusterStatus.Server::address))
              .toList());
    }
    List<PeerIdentity> certificates = new ArrayList<>(credentials.peers().connected());
    certificates.add(credentials.identity());
    return expiring(certificates, now);
  }

  /** Does not resolve host names, because a health check must not wait. */
  static List<Problem> exposed(List<String> addresses) {
    return addresses.stream()
        .filter(address -> !address.isEmpty() && !Exposure.isLoopback(address))
        .limit(1)
        .map(address ->
            Problem.of(
                HealthCode.SECURITY_DISABLED,
                "The cluster runs without credentials beyond loopback ("
                    + address
                    + "): anyone who reaches it can read and delete data",
                "Turn on TLS: see 'ashlar security --help', and \"Turning security on\" in docs/operate/BY-HAND.md"))
        .toList();
  }

  /** Only the latest certificate of an identity counts: idle connections may show older ones. */
  static List<Problem> expiring(List<PeerIdentity> certificates, Instant now) {
    Map<String, PeerIdentity> latest = new TreeMap<>();
    certificates.stream()
        .sorted(Comparator.comparing(PeerIdentity::renewed))
        .forEach(identity -> latest.put(identity.toString(), identity));
    return latest.values().stream()
        .filter(identity -> now.plus(warningPeriod(identity)).isAfter(identity.expires()))
        .map(identity ->
            Problem.of(
                    HealthCode.CERTIFICATE_EXPIRING,
                    "The certificate of " + identity + " expires at " + identity.expires(),
                    "Renew it with 'ashlar security renew'; no restart is needed")
                .about(identity.toString()))
        .toList();
  }

  /** How early a certificate's expiry is reported. A client's may be short-lived on purpose. */
  private static Duration warningPeriod(PeerIdentity identity) {
    Duration third = Duration.between(identity.renewed(), identity.expires()).dividedBy(3);
    return identity.role() == IdentityRole.CLIENT && third.compareTo(NOTICE) < 0 ? third : NOTICE;
  }
}
