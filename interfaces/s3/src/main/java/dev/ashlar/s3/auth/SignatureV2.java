package dev.ashlar.s3.auth;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.io.IOException;
import java.time.Instant;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Signature Version 2, which some SDKs still use for presigned URLs. The masters check each one.
 */
public record SignatureV2(KeyCache keys, Instant now) {
  static final String SCHEME = "AWS ";

  /** The parameters that clients sign, besides those that start with "response-". */
  private static final Set<String> SIGNED =
      Set.of(
          "acl",
          "cors",
          "delete",
          "lifecycle",
          "location",
          "object-lock",
          "partNumber",
          "policy",
          "restore",
          "tagging",
          "torrent",
          "uploadId",
          "uploads",
          "versionId",
          "versioning",
          "versions");

  /** Clients sign these too. In a link to an object, they are parameters without a meaning. */
  private static final Set<String> SIGNED_FOR_BUCKETS =
      Set.of(
          "accelerate",
          "analytics",
          "inventory",
          "logging",
          "metrics",
          "notification",
          "replication",
          "requestPayment",
          "website");

  /** Clients leave these unsigned, so a signature for a plain PUT would also serve for them. */
  private static final Set<String> NEEDS_VERSION_4 =
      Set.of("legal-hold", "retention", "publicAccessBlock", "encryption");

  static boolean isPresigned(Request request) {
    return request.query().containsKey("AWSAccessKeyId");
  }

  Signature fromHeader(Request request, String header) throws IOException {
    String[] credential = header.substring(SCHEME.length()).split(":", 2);
    if (credential.length < 2) {
      throw S3Error.INVALID_ARGUMENT.because("The header Authorization must be AWS KEY:SIGNATURE");
    }
    String amzDate = request.header("x-amz-date");
    String date = request.headers().get("date", "");
    SigningRules.requireRecent(SigningRules.time(amzDate == null ? date : amzDate), now);
    return verify(request, credential[0], amzDate == null ? date : "", credential[1]);
  }

  Signature fromQuery(Request request) throws IOException {
    String expires = request.parameter("Expires");
    if (!expires.matches("\\d{1,12}") || now.getEpochSecond() >= Long.parseLong(expires)) {
      throw S3Error.ACCESS_DENIED.because("Request has expired");
    }
    for (Map.Entry<String, String> parameter : request.query().entrySet()) {
      String name = parameter.getKey().toLowerCase(Locale.ROOT);
      if (SigningRules.standsForHeader(name)) {
        request.addHeader(name, parameter.getValue());
      }
    }
    return verify(
        request, request.parameter("AWSAccessKeyId"), expires, request.parameter("Signature"));
  }

  private Signature verify(Request request, String id, String date, String signature)
      throws IOException {
    if (request.query().keySet().stream().anyMatch(NEEDS_VERSION_4::contains)) {
      throw S3Error.INVALID_REQUEST.because("This operation needs " + Signature.ALGORITHM);
    }
    SortedMap<String, String> amz = new TreeMap<>();
    for (Map.Entry<String, String> header : request.headers()) {
      if (SigningRules.isAmzName(header.getKey())) {
        amz.merge(
            header.getKey().toLowerCase(Locale.ROOT),
            header.getValue().strip(),
            (a, b) -> a + "," + b);
      }
    }
    StringBuilder text =
        new StringBuilder(
            String.join(
                "\n",
                request.method(),
                request.headers().get("content-md5", ""),
                request.headers().get("content-type", ""),
                date,
                ""));
    amz.forEach((name, value) -> text.append(name).append(':').append(value).append('\n'));
    StringBuilder query = new StringBuilder();

    char separator = '?';
    for (Map.Entry<String, String> parameter : request.query().entrySet()) {
      if (SIGNED.contains(parameter.getKey())
          || (request.key().isEmpty() && SIGNED_FOR_BUCKETS.contains(parameter.getKey()))
          || parameter.getKey().startsWith("response-")) {
        String value = new String(parameter.getValue().getBytes(UTF_8), ISO_8859_1);
        query
            .append(separator)
            .append(parameter.getKey())
            .append(value.isEmpty() ? "" : "=" + value);
        separator = '&';
      }
    }
    String resource = request.resource();
    try {
      return new Signature(
          keys.verify(id, "", text + resource + query, signature), date, "", signature);
    } catch (S3Exception e) {
      if (e.error() != S3Error.SIGNATURE_DOES_NOT_MATCH
          || !request.key().isEmpty()
          || resource.endsWith("/")) {
        throw e;
      }
      // boto3 signs the path of a bucket with a final slash, and sends it without.
      return new Signature(
          keys.verify(id, "", text + resource + "/" + query, signature), date, "", signature);
    }
  }
}
