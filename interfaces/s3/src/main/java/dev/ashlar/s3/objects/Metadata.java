package dev.ashlar.s3.objects;

import dev.ashlar.client.CommitOptions;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.settings.Tags;
import dev.ashlar.s3.storage.Digest;
import dev.ashlar.s3.storage.Xattrs;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.Uris;
import io.netty.handler.codec.http.HttpHeaderValidationUtil;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The headers and tags that a client stores with an object.
 *
 * @param headers by their names in lower case
 */
public record Metadata(Map<String, String> headers, Map<String, String> tags) {
  /** A GET can replace each with a parameter, such as response-content-type. */
  public static final List<String> STANDARD =
      List.of(
          "cache-control",
          "content-disposition",
          "content-encoding",
          "content-language",
          "content-type",
          "expires");

  private static final String USER_PREFIX = "x-amz-meta-";
  private static final int MAX_USER_BYTES = 2 << 10;
  private static final int MAX_BYTES = 8 << 10;

  public static Metadata of(Request request) throws S3Exception {
    Map<String, String> headers = new TreeMap<>();
    int userBytes = 0;
    int bytes = 0;
    for (Map.Entry<String, String> header : request.headers()) {
      String name = header.getKey().toLowerCase(Locale.ROOT);
      String value =
          name.equals("content-encoding") ? withoutFraming(header.getValue()) : header.getValue();
      boolean user = name.startsWith(USER_PREFIX);
      if (user || (STANDARD.contains(name) && !value.isEmpty())) {
        headers.merge(name, value, (first, second) -> first + "," + second);
        userBytes += user ? name.length() - USER_PREFIX.length() + value.length() : 0;
        bytes += name.length() + value.length();
      }
    }
    if (userBytes > MAX_USER_BYTES || bytes > MAX_BYTES) {
      throw S3Error.METADATA_TOO_LARGE.because(
          "User metadata can have 2 KiB, and all stored headers 8 KiB");
    }
    return new Metadata(
        headers,
        Tags.checked(
            Uris.parseQuery(request.headers().get("x-amz-tagging", "")), Tags.MAX_OF_OBJECT));
  }

  private static String withoutFraming(String encodings) {
    return Stream.of(encodings.split(",", -1))
        .filter(each -> !each.strip().equalsIgnoreCase("aws-chunked"))
        .collect(Collectors.joining(","))
        .strip();
  }

  /**
   * Reads the stored metadata, ignoring entries that no PUT could have written. Clients keep times
   * and hashes in the user metadata, so that is ignored too once the file has changed.
   */
  public static Metadata of(ObjectReply.Node node) {
    Map<String, String> headers = Xattrs.read(node, Xattrs.METADATA);
    headers.entrySet().removeIf(header -> !isValid(header.getKey(), header.getValue()));
    if (!headers.isEmpty() && !Digest.isCurrent(node)) {
      headers
          .keySet()
          .removeIf(name -> name.startsWith(USER_PREFIX) || name.equals("content-encoding"));
    }
    return new Metadata(headers, Xattrs.read(node, Xattrs.TAGS));
  }

  private static boolean isValid(String name, String value) {
    return (name.startsWith(USER_PREFIX) || STANDARD.contains(name))
        && (name + value).chars().allMatch(c -> c <= 0xff)
        && HttpHeaderValidationUtil.validateToken(name) < 0
        && HttpHeaderValidationUtil.validateValidHeaderValue(value) < 0;
  }

  /** The options of a commit that stores this. */
  CommitOptions toOptions() {
    return Xattrs.with(
        Xattrs.with(CommitOptions.DEFAULT.withImplicitDirectories(), Xattrs.METADATA, headers),
        Xattrs.TAGS,
        tags);
  }
}
