package dev.ashlar.protocol.security;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The encoding of an identity as a subject alternative name of its certificate:
 *
 * <pre>ashlar://client/alice?issued=1767225600000&amp;uid=1000&amp;gid=100&amp;path=%2Fhome</pre>
 *
 * <p>An unknown parameter makes the certificate invalid, because it may be a limit. The time of a
 * renewal is therefore a second name, {@code urn:ashlar:renewed:MS}, which older releases ignore.
 */
public final class IdentityUri {
  private static final String SCHEME = "ashlar://";
  private static final String RENEWED = "urn:ashlar:renewed:";
  private static final Pattern FORM = Pattern.compile(SCHEME + "([^/]+)/([^?]+)(?:\\?(.+))?");
  private static final Integer URI_NAME_TYPE = 6;

  private IdentityUri() {}

  /** The URIs of a certificate for this identity. */
  public static List<String> uris(PeerIdentity identity) {
    return identity.renewed().equals(identity.issued())
        ? List.of(encode(identity))
        : List.of(encode(identity), RENEWED + identity.renewed().toEpochMilli());
  }

  public static String encode(PeerIdentity identity) {
    StringBuilder uri = new StringBuilder(SCHEME);
    uri.append(identity.role().label()).append('/').append(identity.name());
    uri.append("?issued=").append(identity.issued().toEpochMilli());
    append(uri, "uid", identity.uid());
    append(uri, "gid", identity.gid());
    if (!identity.groups().isEmpty()) {
      append(
          uri,
          "groups",
          identity.groups().stream()
              .map(Integer::toUnsignedString)
              .collect(Collectors.joining(",")));
    }
    append(uri, "path", identity.path());
    append(uri, "volume", identity.volume());
    append(uri, "read-only", identity.readOnly() ? "true" : null);
    return uri.toString();
  }

  private static void append(StringBuilder uri, String key, @Nullable Object value) {
    if (value != null) {
      String text = value instanceof Integer id ? Integer.toUnsignedString(id) : value.toString();
      uri.append('&').append(key).append('=').append(URLEncoder.encode(text, UTF_8));
    }
  }

  /** Reads the identity that a certificate claims. Does not verify the certificate. */
  public static PeerIdentity decode(X509Certificate certificate) throws CertificateException {
    Collection<List<?>> names = certificate.getSubjectAlternativeNames();
    List<String> all =
        names == null
            ? List.of()
            : names.stream()
                .filter(name -> URI_NAME_TYPE.equals(name.getFirst()))
                .map(name -> String.valueOf(name.get(1)))
                .toList();
    List<String> uris = all.stream().filter(uri -> uri.startsWith(SCHEME)).toList();
    Matcher parts = FORM.matcher(uris.size() == 1 ? uris.getFirst() : "");
    if (!parts.matches()) {
      throw new CertificateException("the certificate does not name one Ashlar identity");
    }
    try {
      return decode(parts, all, certificate);
    } catch (IllegalArgumentException e) {
      throw new CertificateException("the certificate's identity is invalid: " + e.getMessage(), e);
    }
  }

  private static PeerIdentity decode(
      Matcher parts, List<String> uris, X509Certificate certificate) {
    Map<String, String> parameters = parameters(parts.group(3));
    String issuedMs = parameters.remove("issued");
    Instant issued =
        issuedMs == null
            ? certificate.getNotBefore().toInstant()
            : Instant.ofEpochMilli(Long.parseLong(issuedMs));
    String groups = parameters.remove("groups");
    PeerIdentity identity =
        new PeerIdentity(
            parts.group(2),
            IdentityRole.parse(parts.group(1)),
            id(parameters.remove("uid")),
            id(parameters.remove("gid")),
            parameters.remove("path"),
            parameters.remove("volume"),
            parameters.remove("read-only", "true"),
            certificate.getSerialNumber(),
            issued,
            uris.stream()
                .filter(uri -> uri.startsWith(RENEWED))
                .map(uri -> Instant.ofEpochMilli(Long.parseLong(uri.substring(RENEWED.length()))))
                .findFirst()
                .orElse(issued),
            certificate.getNotAfter().toInstant(),
            groups == null
                ? List.of()
                : Arrays.stream(groups.split(",", -1)).map(Integer::parseUnsignedInt).toList());
    if (!parameters.isEmpty()) {
      throw new IllegalArgumentException("unknown parameters " + parameters.keySet());
    }
    return identity;
  }

  private static Map<String, String> parameters(@Nullable String query) {
    Map<String, String> parameters = new HashMap<>();
    for (String pair : query == null ? new String[0] : query.split("&", -1)) {
      String[] parts = pair.split("=", 2);
      if (parts.length < 2
          || parameters.put(parts[0], URLDecoder.decode(parts[1], UTF_8)) != null) {
        throw new IllegalArgumentException("malformed or repeated parameter " + pair);
      }
    }
    return parameters;
  }

  private static @Nullable Integer id(@Nullable String text) {
    return text == null ? null : Integer.parseUnsignedInt(text);
  }
}
