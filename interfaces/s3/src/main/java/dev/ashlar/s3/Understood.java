package dev.ashlar.s3;

import dev.ashlar.s3.storage.Preconditions;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * Lists the parts of requests that the gateway acts on, or that ask for nothing. A change with any
 * other part gets 501, because S3 adds protections in this form, and a client must not believe that
 * it has one which was dropped.
 */
final class Understood {
  static final String POST_OBJECT = "PostObject";

  /** The x-amz- headers that any change may have, without that prefix. */
  private static final Pattern HEADERS =
      Pattern.compile(
          """
          acl|algorithm|api-version|bucket-object-lock-token|bypass-governance-retention|cf-id
          |checksum-.*|confirm-remove-self-bucket-access|content-sha256|copy-source(-range)?
          |credential|date|decoded-content-length|(source-)?expected-bucket-owner|expires|meta-.*
          |metadata-directive|mp-object-size|object-ownership|request-payer|sdk-.*|security-token
          |server-side-encryption|signature|signedheaders|storage-class|tagging(-directive)?|te
          |trailer|transition-default-minimum-object-size|user-agent
          """,
          Pattern.COMMENTS);

  private static final Set<String> CREATING =
      Set.of("PutObject", "CopyObject", POST_OBJECT, "CompleteMultipartUpload");

  /** The headers that only some changes act on, with those operations. */
  private static final Map<Pattern, Predicate<String>> LIMITED_HEADERS =
      Map.of(
          Pattern.compile("x-amz-object-lock-(mode|retain-until-date|legal-hold)"),
          name ->
              CREATING.contains(name)
                  || name.equals("CreateMultipartUpload")
                  || name.startsWith("UploadPart"),
          Pattern.compile("x-amz-bucket-object-lock-enabled"),
          "CreateBucket"::equals,
          Pattern.compile("if-match"),
          name -> CREATING.contains(name) || name.equals("DeleteObject"),
          Pattern.compile("if-(none-match|unmodified-since)"),
          CREATING::contains,
          Pattern.compile("x-amz-if-match-(size|last-modified-time)"),
          "DeleteObject"::equals,
          Pattern.compile("x-amz-copy-source-if-(match|none-match|(un)?modified-since)"),
          name -> name.equals("CopyObject") || name.equals("UploadPartCopy"));

  /** The query parameters that are no subresources. Those with x- in front are for access logs. */
  private static final Pattern PARAMETERS =
      Pattern.compile(
          """
          AWSAccessKeyId|Expires|Signature|bucket-region|continuation-token|delimiter|encoding-type
          |fetch-owner|id|key-marker|marker|max-(buckets|keys|parts|uploads)|part-number-marker
          |partNumber|prefix|start-after|upload-id-marker|version-id-marker|versionId
          |(?i:x-.*|response-.*|content-(type|md5))
          """,
          Pattern.COMMENTS);

  /** The form of the names of S3's subresources, which a link's cache buster does not have. */
  private static final Pattern SUBRESOURCE = Pattern.compile("[A-Za-z][A-Za-z-]*");

  private Understood() {}

  /** Refuses a change that has a header which its operation would ignore. */
  static void requireHeaders(String operation, Request request) throws S3Exception {
    for (String header : request.headers().names()) {
      String name = header.toLowerCase(Locale.ROOT);
      boolean understood =
          name.startsWith("x-amz-")
              ? HEADERS.matcher(name.substring("x-amz-".length())).matches()
              : !name.startsWith("if-");
      if (!understood
          && LIMITED_HEADERS.entrySet().stream()
              .noneMatch(limited ->
                  limited.getKey().matcher(name).matches() && limited.getValue().test(operation))) {
        throw S3Error.unsupported("The header " + name + " in " + operation);
      }
      if (name.endsWith("modified-since") && Preconditions.time(request.header(name)) == null) {
        throw S3Error.INVALID_ARGUMENT.because(name + " must be an HTTP date");
      }
    }
  }

  /**
   * Whether a query parameter that no route has may select another operation. Links to objects and
   * uploads often carry parameters of their own, so there it must look like a subresource.
   */
  static boolean isUnknownSubresource(Request request, String name) {
    if (name.isEmpty() || PARAMETERS.matcher(name).matches()) {
      return false;
    }
    boolean isRead = request.isRead();
    boolean mayBeLink = isRead || (request.method().equals("PUT") && !request.key().isEmpty());
    return !mayBeLink
        || (request.parameter(name).isEmpty()
            && SUBRESOURCE.matcher(name).matches()
            && !(isRead && name.equals("download")));
  }
}
