package dev.ashlar.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.PeerIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class SecurityCommandTest {
  private static final String ISSUE = "security issue $D/ca --out $D/out ";

  @TempDir Path dir;

  private CommandResult ashlar(String line) {
    return CommandResult.run(line, dir, Map.of());
  }

  @BeforeEach
  void createCa() {
    ashlar("security init $D/ca").expect(0, "Created a CA");
  }

  @Test
  void certificateThatLastsAsLongAsItsCaStillDoesAfterARenewal() throws IOException {
    ashlar(ISSUE + "--role client --name a --days 7300").expect(0);
    ashlar("security renew $D/ca $D/out").expect(0);
    assertEquals(
        CertificateAuthority.open(dir.resolve("ca")).expires(),
        Credentials.load(dir.resolve("out")).identity().expires());
  }

  @Test
  void revocationOutlastsRenewalsAlsoByANewCaAndEndsWithAnIssue() throws IOException {
    ashlar(ISSUE + "--role client --name a").expect(0);
    Credentials server = Credentials.load(dir.resolve("out"));
    server.peers().revoke(Map.of("a", System.currentTimeMillis()));
    ashlar("security init $D/new").expect(0);
    Files.writeString(
        dir.resolve("new/ca.pem"),
        Files.readString(dir.resolve("ca/ca.pem")),
        StandardOpenOption.APPEND);
    for (String ca : List.of("ca", "new")) {
      ashlar("security renew $D/" + ca + " $D/out").expect(0);
      assertTrue(server.peers().isRevoked(Credentials.load(dir.resolve("out")).identity()), ca);
    }
    ashlar(ISSUE + "--role client --name a").expect(0);
    assertFalse(server.peers().isRevoked(Credentials.load(dir.resolve("out")).identity()));
  }

  @Test
  void onlyCertificatesThatNobodyRenewsAreValidLongBeforeTheirIssue() throws Exception {
    Instant past = Instant.now().minus(Duration.ofDays(1000));
    Date earlier = Date.from(past);
    ashlar(ISSUE + "--role client --name a").expect(0);
    assertTrue(
        Credentials.load(dir.resolve("out"))
            .certificate()
            .getNotBefore()
            .toInstant()
            .isAfter(past));
    CertificateAuthority ca = CertificateAuthority.open(dir.resolve("ca"));
    ca.certificate().checkValidity(earlier);
    ca.renew(dir.resolve("out"), CertificateAuthority.DEFAULT_CA_VALIDITY)
        .certificate()
        .checkValidity(earlier);
  }

  @Test
  void renewalAndReissueKeepOmittedOptionsAndReplaceTheKey() throws IOException {
    ashlar(
            ISSUE
                + "--role client --name a --uid 7 --gid 8 --path /home/a/ --volume v --read-only --host a.example,10.1.2.3 --host b.example")
        .expect(0);
    String key = Files.readString(dir.resolve("out/key.pem"));
    ashlar("security renew $D/ca $D/out --days 3").expect(0, "Renewed");
    ashlar("security renew $D/ca $D/out").expect(0);
    ashlar(ISSUE + "--role client --name a").expect(0);
    ashlar("--credentials $D/out security show")
        .expect(
            0,
            "7:8",
            "/home/a\n",
            "Volume:  v",
            "read-only",
            "a.example, 10.1.2.3, b.example, localhost");
    assertNotEquals(key, Files.readString(dir.resolve("out/client-key.pem")));
    PeerIdentity identity = Credentials.load(dir.resolve("out")).identity();
    assertEquals(
        3, Duration.between(identity.issued(), identity.expires().plusSeconds(1)).toDays());
    for (String secret : List.of("out/key.pem", "ca/ca-key.pem")) {
      assertEquals(
          "rw-------",
          PosixFilePermissions.toString(Files.getPosixFilePermissions(dir.resolve(secret))));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "--role king --name a, Unknown role",
    "--role client, --name is missing",
    "--role client --name a/b, Invalid identity name",
    "--role client --name a --uid 1, given together",
    "--role admin --name a --read-only, Only the client role",
    "--role client --name a --path /a/../b, must be absolute",
    "--role client --name a --path=, must be absolute",
    "--role client --name a --volume=, --volume",
    "--role client --name a --volume v@s, not of a snapshot",
    "--role master --name a --host h:7420, without a port",
    "--role master --name a --days 0, --days"
  })
  void badInputWritesNothing(String options, String message) {
    ashlar(ISSUE + options).expect(2, message);
    assertFalse(Files.exists(dir.resolve("out")));
  }

  @Test
  void otherKeysAreNeverOverwritten() {
    ashlar("security init $D/ca").expect(1, "already contains");
    ashlar("security issue $D/ca --role admin --name a --out $D/ca").expect(1, "other PEM files");
    ashlar(ISSUE + "--role admin --name a").expect(0);
    ashlar(ISSUE + "--role admin --name b").expect(1, "credentials of admin 'a'");
    ashlar("security renew $D/ca $D/out --read-only").expect(2, "does not apply");
    ashlar("security init $D/ca2").expect(0);
    ashlar("security renew $D/ca2 $D/out").expect(1, "another CA");
  }

  @Test
  void serversCheckTheirCredentialsBeforeStarting() throws IOException {
    String master = "master --check-config --name m --dir $D/m --client 127.0.0.1 --raft 127.0.0.1";
    ashlar(ISSUE + "--role master --name m").expect(0);
    String setting = "credentials=" + dir.resolve("out");
    CommandResult.run(master, dir, Map.of(Credentials.VARIABLE, dir + "/out")).expect(0, setting);
    Files.writeString(dir.resolve("conf"), setting);
    ashlar(master + " --config $D/conf").expect(0, setting);
    ashlar(
            "chunk-server --check-config --name s --listen 127.0.0.1 --masters 127.0.0.1 --disk $D/s --config $D/conf")
        .expect(2, "wrong role, master");
    Files.writeString(dir.resolve("conf"), "credentials=");
    ashlar(master + " --config $D/conf").expect(2, "needs a value");
    ashlar(master + " --credentials $D/none").expect(2, "no such directory");
    CertificateAuthority.open(dir.resolve("ca")).renew(dir.resolve("out"), Duration.ofHours(-1));
    ashlar(master + " --credentials $D/out").expect(2, "expired at");
    Files.copy(
        dir.resolve("ca/ca-key.pem"),
        dir.resolve("out/key.pem"),
        StandardCopyOption.REPLACE_EXISTING);
    ashlar(master + " --credentials $D/out").expect(2, "key.pem does not belong");
  }
}
