package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

final class SecurityChecksTest {
  private static Instant day(int number) {
    return Instant.EPOCH.plus(Duration.ofDays(number));
  }

  private static PeerIdentity valid(IdentityRole role, int from, int until) {
    return PeerIdentity.of("a", role)
        .withCertificate(BigInteger.ONE, day(from - 1000), day(from), day(until));
  }

  private static int warnings(int today, PeerIdentity... certificates) {
    return SecurityChecks.expiring(List.of(certificates), day(today)).size();
  }

  @Test
  void onlyAddressesBeyondLoopbackAreExposed() {
    assertEquals(
        List.of(),
        SecurityChecks.exposed(
            List.of("", "localhost:1", "127.0.1.1:1", "[::1]:1", "0:0:0:0:0:0:0:1:1")));
    for (String address :
        List.of("10.0.0.1:1", "0.0.0.0:1", "127.example.com:1", "[fd00::1]:1", "[::]:1")) {
      assertEquals(
          "SECURITY_DISABLED",
          SecurityChecks.exposed(List.of("localhost:1", address)).getFirst().code());
    }
  }

  @Test
  void warnsThirtyDaysAheadUntilTheCertificateIsRenewed() {
    PeerIdentity old = valid(IdentityRole.MASTER, 0, 365);
    assertEquals(0, warnings(334, old));
    assertEquals(1, warnings(336, old));
    assertEquals(0, warnings(336, valid(IdentityRole.MASTER, 336, 700), old));
  }

  @Test
  void shortLivedClientWarnsInItsLastThird() {
    assertEquals(0, warnings(5, valid(IdentityRole.CLIENT, 0, 9)));
    assertEquals(1, warnings(7, valid(IdentityRole.CLIENT, 0, 9)));
  }
}
