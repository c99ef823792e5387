package dev.ashlar.pki;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.IdentityUri;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.protocol.security.PemFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * A directory with the CA's key and {@code ca.pem}. That file starts with the CA's own certificate;
 * further ones are trusted too, which allows a move from one CA to another.
 */
public final class CertificateAuthority {
  public static final String KEY_FILE = "ca-key.pem";
  public static final Duration DEFAULT_VALIDITY = Duration.ofDays(365);
  public static final Duration DEFAULT_CA_VALIDITY = Duration.ofDays(7300);

  /** Certificates are valid from this long before their issue. */
  private static final Duration CLOCK_SKEW = Duration.ofDays(1);

  /** The file names that libnbd and QEMU look for. */
  private static final Map<String, String> NBD_ALIASES =
      Map.of(
          "ca-cert.pem",
          PemFiles.CA,
          "client-cert.pem",
          PemFiles.CERTIFICATE,
          "client-key.pem",
          PemFiles.KEY);

  private final List<X509Certificate> trusted;
  private final PrivateKey key;

  private CertificateAuthority(List<X509Certificate> trusted, PrivateKey key) {
    this.trusted = trusted;
    this.key = key;
  }

  public static CertificateAuthority create(Path directory) throws IOException {
    return create(directory, DEFAULT_CA_VALIDITY);
  }

  /** Creates a CA. Never replaces an existing one. */
  public static CertificateAuthority create(Path directory, Duration validity) throws IOException {
    for (String name : List.of(KEY_FILE, PemFiles.CA)) {
      if (Files.exists(directory.resolve(name), LinkOption.NOFOLLOW_LINKS)) {
        throw new AshlarException(
            ErrorCode.EXISTS,
            directory + " already contains " + name + ": choose another directory for a new CA");
      }
    }
    try (PemDirectory files = new PemDirectory(directory)) {
      KeyPair keys = Certificates.newKeyPair();
      files.addKey(KEY_FILE, keys);
      files.addCertificates(
          PemFiles.CA, List.of(Certificates.authority(keys, Instant.now().plus(validity))));
      files.commit();
    } catch (GeneralSecurityException e) {
      throw new IOException("Cannot create a CA: " + e.getMessage(), e);
    }
    return open(directory);
  }

  public static CertificateAuthority open(Path directory) throws AshlarException {
    try {
      List<X509Certificate> trusted =
          PemFiles.certificates(PemFiles.read(directory, PemFiles.CA), PemFiles.CA);
      return new CertificateAuthority(
          trusted, PemFiles.key(PemFiles.read(directory, KEY_FILE), KEY_FILE, trusted.getFirst()));
    } catch (IOException | GeneralSecurityException e) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Cannot use the CA in "
              + directory
              + ": "
              + e.getMessage()
              + ". Name a directory written by 'ashlar security init'",
          e);
    }
  }

  public X509Certificate certificate() {
    return trusted.getFirst();
  }

  public Instant expires() {
    return certificate().getNotAfter().toInstant();
  }

  /** Issues credentials for loopback with the default validity. */
  public Credentials issue(PeerIdentity holder, Path out) throws IOException {
    return issue(holder, List.of(), DEFAULT_VALIDITY, out);
  }

  /**
   * Writes a new key and its certificate, which expires no later than the CA.
   *
   * @param holder its serial number and times are ignored
   * @param hosts names and addresses, in addition to loopback
   * @param out new, empty, or holding earlier credentials of the same name and role
   * @throws IllegalArgumentException for an invalid host
   */
  public Credentials issue(PeerIdentity holder, List<String> hosts, Duration validity, Path out)
      throws IOException {
    return issue(holder, hosts, validity, out, Instant.MAX);
  }

  /**
   * Like {@link #issue(PeerIdentity, List, Duration, Path)}, for a name that was issued earlier.
   *
   * @param firstIssue a revocation since this time applies to the new certificate too. A time in
   *     the future counts as the present
   */
  public Credentials issue(
      PeerIdentity holder, List<String> hosts, Duration validity, Path out, Instant firstIssue)
      throws IOException {
    Instant now = Instant.now();
    if (now.isAfter(expires())) {
      throw new AshlarException(
          ErrorCode.INVALID, "The CA expired at " + expires() + ": create a new one");
    }
    Instant end = Collections.min(List.of(now.plus(validity), expires()));
    // Nobody renews such a long certificate, so it must outlive the correction of a wrong clock.
    Instant start =
        validity.compareTo(DEFAULT_CA_VALIDITY) < 0 ? now.minus(CLOCK_SKEW) : Instant.EPOCH;
    PeerIdentity identity =
        holder.withCertificate(
            Certificates.newSerial(), Collections.min(List.of(firstIssue, now)), now, end);
    try {
      checkReplaceable(out, identity);
      KeyPair keys = Certificates.newKeyPair();
      write(
          out,
          identity.role(),
          keys,
          Certificates.leaf(identity, start, hosts, keys.getPublic(), certificate(), key));
    } catch (GeneralSecurityException e) {
      throw new IOException("Cannot issue credentials in " + out + ": " + e.getMessage(), e);
    }
    return Credentials.load(out);
  }

  /**
   * Replaces key and certificate, also expired ones, and keeps the identity, limits and hosts.
   * Revoked credentials stay revoked.
   */
  public Credentials renew(Path directory, Duration validity) throws IOException {
    Credentials old = Credentials.load(directory);
    if (!PemFiles.isIssuedBy(old.certificate(), trusted)) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "The credentials in "
              + directory
              + " were issued by another CA: use that CA, or 'ashlar security issue'");
    }
    return issue(old.identity(), hosts(old), validity, directory, old.identity().issued());
  }

  /**
   * The validity in whole days that these credentials were issued with. Returns the default if the
   * CA's own expiry made it shorter than that.
   */
  public Duration term(Credentials credentials) {
    PeerIdentity identity = credentials.identity();
    long days = Duration.between(identity.renewed(), identity.expires()).plusHours(12).toDays();
    boolean cut =
        trusted.stream().anyMatch(ca -> ca.getNotAfter().toInstant().equals(identity.expires()));
    return (cut && days < DEFAULT_VALIDITY.toDays()) || days < 1
        ? DEFAULT_VALIDITY
        : Duration.ofDays(days);
  }

  /** The host names and addresses for which the certificate is valid. */
  public static List<String> hosts(Credentials credentials) throws IOException {
    try {
      return Certificates.hosts(credentials.certificate());
    } catch (CertificateException e) {
      throw new IOException("Cannot read the certificate in " + credentials.directory(), e);
    }
  }

  private static void checkReplaceable(Path out, PeerIdentity identity)
      throws IOException, CertificateException {
    if (Files.exists(out.resolve(PemFiles.CERTIFICATE))) {
      String pem = PemFiles.read(out, PemFiles.CERTIFICATE);
      PeerIdentity old =
          IdentityUri.decode(PemFiles.certificates(pem, PemFiles.CERTIFICATE).getFirst());
      if (old.role() != identity.role() || !old.name().equals(identity.name())) {
        throw new AshlarException(
            ErrorCode.EXISTS,
            out + " holds the credentials of " + old + ": choose another directory");
      }
    } else if (Files.isDirectory(out)) {
      try (Stream<Path> entries = Files.list(out)) {
        if (entries.anyMatch(entry -> entry.toString().endsWith(".pem"))) {
          throw new AshlarException(
              ErrorCode.EXISTS, out + " holds other PEM files: choose another directory");
        }
      }
    }
  }

  private void write(Path out, IdentityRole role, KeyPair keys, byte[] certificate)
      throws IOException, CertificateException {
    List<byte[]> authorities = new ArrayList<>();
    for (X509Certificate authority : trusted) {
      authorities.add(authority.getEncoded());
    }
    try (PemDirectory files = new PemDirectory(out)) {
      files.addCertificates(PemFiles.CERTIFICATE, List.of(certificate));
      files.addCertificates(PemFiles.CA, authorities);
      files.addKey(PemFiles.KEY, keys);
      files.commit();
      if (role == IdentityRole.CLIENT || role == IdentityRole.ADMIN) {
        for (Map.Entry<String, String> alias : NBD_ALIASES.entrySet()) {
          files.link(alias.getKey(), alias.getValue());
        }
      }
    }
  }
}
