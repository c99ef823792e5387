package dev.ashlar.launcher.local;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.protocol.security.PemFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The CA and the credentials of a cluster started with {@code up --secure}. */
public record LocalCredentials(ClusterDirectory directory, ClusterSettings settings) {
  public static final String ADMIN = "admin";

  private static final Duration RENEW_WITHIN = Duration.ofDays(90);

  /** Creates missing credentials and renews expiring ones. Does nothing for a plain cluster. */
  public void provide() throws IOException {
    if (!settings.secure()) {
      return;
    }
    // A second CA would not match the credentials that exist.
    Path credentialsRoot = directory.credentials(ADMIN).resolveSibling("");
    if (!Files.exists(directory.ca()) && !Files.exists(credentialsRoot)) {
      CertificateAuthority.create(directory.ca());
    }
    provide(List.of(ADMIN), IdentityRole.ADMIN);
    provide(settings.masterNames(), IdentityRole.MASTER);
    provide(settings.serverNames(), IdentityRole.CHUNK_SERVER);
  }

  private void provide(List<String> names, IdentityRole role) throws IOException {
    for (String name : names) {
      Path out = directory.credentials(name);
      if (!Files.exists(out.resolve(PemFiles.KEY))) {
        CertificateAuthority.open(directory.ca()).issue(PeerIdentity.of(name, role), out);
      } else if (Files.exists(directory.ca().resolve(CertificateAuthority.KEY_FILE))
          && Instant.now().plus(RENEW_WITHIN).isAfter(Credentials.load(out).identity().expires())) {
        CertificateAuthority.open(directory.ca()).renew(out, CertificateAuthority.DEFAULT_VALIDITY);
      }
    }
  }

  /** Null for a plain cluster. */
  public @Nullable Credentials admin() throws AshlarException {
    return settings.secure() ? Credentials.load(directory.credentials(ADMIN)) : null;
  }

  /** Connects to the cluster as its administrator. */
  public AshlarFileSystem connect() throws AshlarException {
    return AshlarFileSystem.connect(ClientConfig.of(settings.masterAddresses()), admin());
  }

  /** A server's flag. The empty value keeps ASHLAR_CREDENTIALS away from a plain cluster. */
  String flag(String server) {
    return "--credentials=" + (settings.secure() ? directory.credentials(server) : "");
  }
}
