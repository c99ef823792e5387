package dev.ashlar.pki;

import dev.ashlar.protocol.security.IdentityUri;
import dev.ashlar.protocol.security.PeerIdentity;
import java.io.IOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.time.Instant;
import java.util.Date;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.security.auth.x500.X500Principal;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.util.IPAddress;

/** Builds DER certificates with ECDSA P-256 keys, which browsers, Go and GnuTLS all accept. */
final class Certificates {
  private static final List<String> LOOPBACK = List.of("localhost", "127.0.0.1", "::1");
  private static final String LABEL = "[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?";
  private static final Pattern HOST_NAME =
      Pattern.compile("(?=.{1,253}$)(?![0-9.]+$)(\\*\\.)?(" + LABEL + "\\.)*" + LABEL);
  private static final SecureRandom RANDOM = new SecureRandom();

  private Certificates() {}

  static KeyPair newKeyPair() throws GeneralSecurityException {
    KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
    generator.initialize(new ECGenParameterSpec("secp256r1"));
    return generator.generateKeyPair();
  }

  static BigInteger newSerial() {
    return new BigInteger(126, RANDOM).setBit(126);
  }

  static byte[] authority(KeyPair keys, Instant expires)
      throws GeneralSecurityException, IOException {
    X500Principal name =
        new X500Principal("CN=Ashlar cluster CA " + HexFormat.of().toHexDigits(RANDOM.nextInt()));
    return sign(
        new JcaX509v3CertificateBuilder(
                name,
                newSerial(),
                Date.from(Instant.EPOCH),
                Date.from(expires),
                name,
                keys.getPublic())
            .addExtension(Extension.basicConstraints, true, new BasicConstraints(0))
            .addExtension(
                Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign)),
        keys.getPublic(),
        keys.getPrivate());
  }

  /** Every role may act as a TLS server: clients run NBD gateways and metrics endpoints. */
  static byte[] leaf(
      PeerIdentity identity,
      Instant validFrom,
      List<String> hosts,
      PublicKey key,
      X509Certificate issuer,
      PrivateKey issuerKey)
      throws GeneralSecurityException, IOException {
    Set<GeneralName> names = new LinkedHashSet<>();
    IdentityUri.uris(identity)
        .forEach(uri -> names.add(new GeneralName(GeneralName.uniformResourceIdentifier, uri)));
    Stream.concat(hosts.stream(), LOOPBACK.stream())
        .map(Certificates::hostName)
        .forEach(names::add);
    KeyPurposeId[] purposes = {KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth};
    return sign(
        new JcaX509v3CertificateBuilder(
                issuer,
                identity.serial(),
                Date.from(validFrom),
                Date.from(identity.expires()),
                new X500Principal("CN=" + identity.name() + ",OU=" + identity.role().label()),
                key)
            .addExtension(Extension.basicConstraints, true, new BasicConstraints(false))
            .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature))
            .addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purposes))
            .addExtension(
                Extension.subjectAlternativeName,
                false,
                new GeneralNames(names.toArray(GeneralName[]::new)))
            .addExtension(
                Extension.authorityKeyIdentifier,
                false,
                new JcaX509ExtensionUtils().createAuthorityKeyIdentifier(issuer.getPublicKey())),
        key,
        issuerKey);
  }

  private static GeneralName hostName(String host) {
    if (IPAddress.isValid(host)) {
      return new GeneralName(GeneralName.iPAddress, host);
    }
    if (!HOST_NAME.matcher(host).matches()) {
      throw new IllegalArgumentException(
          "Invalid host '" + host + "': give a DNS name or an IP address, without a port");
    }
    return new GeneralName(GeneralName.dNSName, host);
  }

  static List<String> hosts(X509Certificate certificate) throws CertificateException {
    Set<Object> types = Set.of(GeneralName.dNSName, GeneralName.iPAddress);
    return certificate.getSubjectAlternativeNames().stream()
        .filter(name -> types.contains(name.getFirst()))
        .map(name -> String.valueOf(name.get(1)))
        .toList();
  }

  private static byte[] sign(X509v3CertificateBuilder builder, PublicKey subject, PrivateKey issuer)
      throws GeneralSecurityException, IOException {
    try {
      return builder
          .addExtension(
              Extension.subjectKeyIdentifier,
              false,
              new JcaX509ExtensionUtils().createSubjectKeyIdentifier(subject))
          .build(new JcaContentSignerBuilder("SHA256withECDSA").build(issuer))
          .getEncoded();
    } catch (OperatorCreationException e) {
      throw new GeneralSecurityException(e.getMessage(), e);
    }
  }
}
