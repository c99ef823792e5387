package dev.ashlar.s3.auth;

import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.Uris;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Checks Signature Versions 4 and 2 in headers, queries and forms. Any region is accepted.
 * Thread-safe.
 */
public record Authenticator(KeyCache keys, InstantSource clock) {
  static final String PAYLOAD_HEADER = "x-amz-content-sha256";
  static final String UNSIGNED = "UNSIGNED-PAYLOAD";

  private static final Duration MAX_VALIDITY = Duration.ofDays(7);
  private static final Pattern CREDENTIAL =
      Pattern.compile("([^/]{1,128})/(\\d{8}/[^/]{0,64}/s3/aws4_request)");
  private static final Pattern SPACES = Pattern.compile("\\s+");
  private static final String QUERY_SIGNATURE = "X-Amz-Signature";

  /** The JavaScript SDK puts the CRC of an empty body into every presigned upload. */
  private static final Map.Entry<String, String> PLACEHOLDER =
      Map.entry("x-amz-checksum-crc32", "AAAAAA==");

  /**
   * Returns null for an unsigned request. The x-amz- parameters of a presigned URL become headers.
   */
  public @Nullable Signature authenticate(Request request) throws IOException {
    String header = request.header("authorization");
    boolean presigned = request.query().containsKey("X-Amz-Algorithm");
    if (header != null && presigned) {
      throw S3Error.INVALID_ARGUMENT.because(
          "A request is signed in its header or in its query, not in both");
    }
    if (header != null) {
      return fromHeader(request, header);
    }
    if (presigned) {
      return fromQuery(request);
    }
    return SignatureV2.isPresigned(request)
        ? new SignatureV2(keys, clock.instant()).fromQuery(request)
        : null;
  }

  private Signature fromHeader(Request request, String header) throws IOException {
    if (header.startsWith(SignatureV2.SCHEME)) {
      return new SignatureV2(keys, clock.instant()).fromHeader(request, header);
    }
    if (!header.startsWith(Signature.ALGORITHM + " ")) {
      throw unknownScheme();
    }
    Map<String, String> fields = new HashMap<>();
    for (String field : header.substring(Signature.ALGORITHM.length()).split(",", -1)) {
      String[] pair = field.strip().split("=", 2);
      fields.put(pair[0], pair.length == 1 ? "" : pair[1]);
    }
    Instant time =
        SigningRules.time(request.headers().get("x-amz-date", request.headers().get("date", "")));
    SigningRules.requireRecent(time, clock.instant());

    String payload = request.header(PAYLOAD_HEADER);
    if (payload == null) {
      throw S3Error.INVALID_REQUEST.because("The header " + PAYLOAD_HEADER + " is missing");
    }
    return verify(
        fields.getOrDefault("Credential", ""),
        time,
        canonical(request, fields.getOrDefault("SignedHeaders", ""), payload),
        fields.getOrDefault("Signature", ""),
        S3Error.AUTHORIZATION_HEADER_MALFORMED);
  }

  private Signature fromQuery(Request request) throws IOException {
    String expires = request.parameter("X-Amz-Expires");
    if (!request.parameter("X-Amz-Algorithm").equals(Signature.ALGORITHM)
        || !expires.matches("-?\\d{1,10}")) {
      throw S3Error.AUTHORIZATION_QUERY_MALFORMED.because(
          "A presigned URL needs " + Signature.ALGORITHM + " and X-Amz-Expires");
    }
    Instant time = SigningRules.time(request.parameter("X-Amz-Date"));
    Duration validity = Duration.ofSeconds(Long.parseLong(expires));
    if (validity.compareTo(MAX_VALIDITY) > 0) {
      throw S3Error.ACCESS_DENIED.because("A presigned URL can be valid for a week at most");
    }
    if (!clock.instant().isBefore(time.plus(validity))
        || time.isAfter(clock.instant().plus(SigningRules.MAX_SKEW))) {
      throw S3Error.ACCESS_DENIED.because("Request has expired, or is not valid yet");
    }
    String payload =
        request
            .query()
            .getOrDefault("X-Amz-Content-Sha256", request.headers().get(PAYLOAD_HEADER, UNSIGNED));
    Signature signature =
        verify(
            request.parameter("X-Amz-Credential"),
            time,
            canonical(request, request.parameter("X-Amz-SignedHeaders"), payload),
            request.parameter(QUERY_SIGNATURE),
            S3Error.AUTHORIZATION_QUERY_MALFORMED);
    for (Map.Entry<String, String> parameter : request.query().entrySet()) {
      if (SigningRules.standsForHeader(parameter.getKey()) && !parameter.equals(PLACEHOLDER)) {
        request.addHeader(parameter.getKey(), parameter.getValue());
      }
    }
    request.headers().set(PAYLOAD_HEADER, payload); // the header itself need not be signed
    return signature;
  }

  /** Checks the signature of a form's policy, and the policy. The names are in lower case. */
  public PostPolicy authenticate(Map<String, String> form) throws IOException {
    String policy = form.get("policy");
    if (policy == null) {
      throw anonymous();
    }
    if (!form.containsKey("x-amz-algorithm")) {
      String id = form.get("awsaccesskeyid");
      String signature = form.get("signature");
      if (id == null || signature == null) {
        throw S3Error.INVALID_ARGUMENT.because(
            "The form needs x-amz-algorithm, or AWSAccessKeyId and signature");
      }
      return PostPolicy.check(
          keys.verify(id, "", policy, signature), policy, form, clock.instant());
    }
    if (!Signature.ALGORITHM.equals(form.get("x-amz-algorithm"))) {
      throw unknownScheme();
    }
    String signature = form.get("x-amz-signature");
    if (signature == null) {
      throw S3Error.INVALID_ARGUMENT.because("The form lacks x-amz-signature");
    }
    Matcher credential =
        credential(form.getOrDefault("x-amz-credential", ""), S3Error.INVALID_ARGUMENT);
    Instant day = SigningRules.time(credential.group(2).substring(0, 8) + "T000000Z");
    if (day.isAfter(clock.instant().plus(SigningRules.MAX_SKEW))
        || day.plus(MAX_VALIDITY.plusDays(1)).isBefore(clock.instant())) {
      throw S3Error.ACCESS_DENIED.because("A form is valid for a week after its credential's date");
    }
    ObjectReply.Authenticated key =
        keys.verify(credential.group(1), credential.group(2), policy, signature);
    return PostPolicy.check(key, policy, form, clock.instant());
  }

  private Signature verify(
      String credentialText, Instant time, String canonical, String signature, S3Error malformed)
      throws IOException {
    Matcher credential = credential(credentialText, malformed);
    String scope = credential.group(2);
    String stamp = SigningRules.TIME.format(time);
    if (!stamp.regionMatches(0, scope, 0, 8)) {
      throw malformed.because("The date of the credential is not that of the request");
    }
    String text = String.join("\n", Signature.ALGORITHM, stamp, scope, Signature.hash(canonical));
    return new Signature(
        keys.verify(credential.group(1), scope, text, signature), stamp, scope, signature);
  }

  private static Matcher credential(String text, S3Error malformed) throws S3Exception {
    Matcher credential = CREDENTIAL.matcher(text);
    if (!credential.matches()) {
      throw malformed.because("The credential must be KEY/DATE/REGION/s3/aws4_request");
    }
    return credential;
  }

  private static String canonical(Request request, String signedHeaders, String payload)
      throws S3Exception {
    Set<String> signed = new LinkedHashSet<>(List.of(signedHeaders.split(";", -1)));
    for (Map.Entry<String, String> header : request.headers()) {
      String name = header.getKey().toLowerCase(Locale.ROOT);
      if ((name.equals("host") || (SigningRules.isAmzName(name) && !name.equals(PAYLOAD_HEADER)))
          && !signed.contains(name)) {
        throw S3Error.ACCESS_DENIED.because("The header " + name + " must be signed");
      }
    }
    SortedMap<String, String> query = new TreeMap<>();
    request.query().forEach((name, value) -> query.put(Uris.encode(name), Uris.encode(value)));
    query.remove(QUERY_SIGNATURE);
    StringJoiner pairs = new StringJoiner("&");
    query.forEach((name, value) -> pairs.add(name + "=" + value));
    StringJoiner lines =
        new StringJoiner("\n")
            .add(request.method())
            .add(Uris.encodePath(request.path()))
            .add(pairs.toString());
    for (String name : signed) {
      lines.add(
          name
              + ":"
              + SPACES.matcher(String.join(",", request.headers().getAll(name))).replaceAll(" "));
    }
    return lines.add("").add(signedHeaders).add(payload).toString();
  }

  public static S3Exception anonymous() {
    return S3Error.ACCESS_DENIED.because("This is not public: sign the request with a key");
  }

  private static S3Exception unknownScheme() {
    return S3Error.INVALID_REQUEST.because(
        "The authorization mechanism you have provided is not supported. Please use "
            + Signature.ALGORITHM
            + ".");
  }
}
