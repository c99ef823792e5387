package dev.ashlar.protocol.security;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.math.BigInteger;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class RenewalUriTest {
  @Test
  void timeOfARenewalKeepsItsStoredForm() {
    Instant issued = Instant.ofEpochMilli(1_000);
    Instant renewed = Instant.ofEpochMilli(2_000);
    var identity =
        new PeerIdentity(
            "anna",
            IdentityRole.CLIENT,
            null,
            null,
            null,
            null,
            false,
            BigInteger.ONE,
            issued,
            renewed,
            renewed,
            List.of());
    assertEquals("urn:ashlar:renewed:2000", IdentityUri.uris(identity).getLast());
  }
}
