package dev.ashlar.host.setup.membership;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.host.setup.FakeMachine;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class HostCredentialsTest {
  private static final Instant INVITED = Instant.parse("2026-03-01T00:00:00Z");

  @TempDir Path dir;

  @Test
  void onlyANewerInvitationIssuesTheNameAgain() throws Exception {
    Host host = new Host(new FakeMachine(dir));
    String sent = new Invitation("h", List.of("m=a:1/a:2"), false, Map.of(), INVITED).encode();
    Invitation read =
        Invitation.read(new ByteArrayInputStream(sent.getBytes(StandardCharsets.UTF_8)));
    assertEquals(INVITED, HostCredentials.firstIssue(host, "h", read.issued()));

    CertificateAuthority.create(dir.resolve("ca"))
        .issue(
            PeerIdentity.of("h", IdentityRole.MASTER),
            List.of(),
            Duration.ofDays(1),
            host.credentials.resolve("master"),
            INVITED);
    assertEquals(INVITED, HostCredentials.firstIssue(host, "h", null));
    assertEquals(INVITED, HostCredentials.firstIssue(host, "h", INVITED.minusSeconds(1)));
    Instant later = INVITED.plusSeconds(1);
    assertEquals(later, HostCredentials.firstIssue(host, "h", later));
  }
}
