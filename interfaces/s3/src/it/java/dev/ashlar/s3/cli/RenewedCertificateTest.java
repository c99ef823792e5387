package dev.ashlar.s3.cli;

import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;

import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.protocol.security.PemFiles;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
class RenewedCertificateTest {
  @TempDir Path dir;

  private void install(String from, String file) throws IOException {
    Files.copy(
        dir.resolve(from).resolve(file), dir.resolve(file), StandardCopyOption.REPLACE_EXISTING);
  }

  @Test
  void newCertificateIsUsedOnceItsKeyIsThere() throws IOException {
    CertificateAuthority ca = CertificateAuthority.create(dir.resolve("ca"));
    for (String name : List.of("old", "new")) {
      ca.issue(PeerIdentity.of(name, IdentityRole.CLIENT), dir.resolve(name));
    }
    install("old", PemFiles.CERTIFICATE);
    install("old", PemFiles.KEY);
    RenewedCertificate served =
        new RenewedCertificate(
            dir.resolve(PemFiles.CERTIFICATE).toFile(), dir.resolve(PemFiles.KEY).toFile());
    SslContext old = served.get();

    install("new", PemFiles.CERTIFICATE);
    served.refresh();
    served.refresh();
    assertSame(old, served.get());

    install("new", PemFiles.KEY);
    served.refresh();
    served.refresh();
    assertNotSame(old, served.get());
  }
}
