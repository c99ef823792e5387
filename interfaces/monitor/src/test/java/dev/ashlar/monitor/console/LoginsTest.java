package dev.ashlar.monitor.console;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.math.BigInteger;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LoginsTest {
  private static final PeerIdentity ADMIN = PeerIdentity.of("root", IdentityRole.ADMIN);

  private Instant now = Instant.EPOCH;
  private boolean revoked;
  private final Logins logins = new Logins(() -> now, _ -> revoked);

  private String session(PeerIdentity identity) {
    String session = logins.logIn(logins.createLink(identity)).orElseThrow();
    assertTrue(logins.isLoggedIn(session));
    return session;
  }

  @Test
  void linkWorksOnceAndIsNotASessionToken() {
    String link = logins.createLink(ADMIN);
    assertFalse(logins.isLoggedIn(link));
    assertTrue(logins.logIn(link).isPresent());
    assertFalse(logins.logIn(link).isPresent());
  }

  @Test
  void linksAndSessionsExpire() {
    String link = logins.createLink(ADMIN);
    String session = session(ADMIN);
    String expiringCertificate =
        session(ADMIN.withCertificate(BigInteger.ONE, now, now, now.plusSeconds(1)));
    now = now.plus(Logins.LINK_LIFETIME);
    assertFalse(logins.logIn(link).isPresent());
    assertFalse(logins.isLoggedIn(expiringCertificate));
    assertTrue(logins.isLoggedIn(session));
    now = Instant.EPOCH.plus(Logins.SESSION_LIFETIME);
    assertFalse(logins.isLoggedIn(session));
  }

  @Test
  void revocationEndsLinksAndSessions() {
    String link = logins.createLink(ADMIN);
    String session = session(ADMIN);
    revoked = true;
    assertFalse(logins.logIn(link).isPresent());
    assertFalse(logins.isLoggedIn(session));
  }

  @Test
  void oldestLinkIsDroppedAtTheLimit() {
    List<String> links =
        Stream.generate(() -> logins.createLink(ADMIN)).limit(Logins.MAX_GRANTS + 1).toList();
    assertFalse(logins.logIn(links.get(0)).isPresent());
    assertTrue(logins.logIn(links.get(1)).isPresent());
  }
}
