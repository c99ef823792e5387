package dev.ashlar.s3.wire;

import io.netty.handler.codec.http.HttpHeaderValidationUtil;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import java.util.Locale;
import java.util.SortedMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The head of a request, decoded.
 *
 * @param resource the path as it was sent, after the bucket if the host names that
 * @param bucket empty for the service
 * @param key without {@link LeadingSlashes}; empty for a bucket
 */
public record Request(
    String method,
    String path,
    String resource,
    String bucket,
    String key,
    SortedMap<String, String> query,
    HttpHeaders headers) {
  private static final Pattern PORT = Pattern.compile(":\\d*$");

  /**
   * @param domain the base domain of virtual-hosted buckets; empty for none
   */
  public static Request parse(HttpRequest http, String domain) throws S3Exception {
    if (http.decoderResult().isFailure()) {
      throw S3Error.BAD_REQUEST.because("The request is not valid HTTP, or its head is too large");
    }
    String[] target = http.uri().split("\\?", 2);
    if (!target[0].startsWith("/")) {
      throw S3Error.INVALID_URI.because("The path must start with a slash");
    }
    String path = Uris.decode(target[0]);
    String hosted =
        domain.isEmpty() ? "" : bucketOfHost(http.headers().get("host", ""), "." + domain);
    String[] parts = (hosted.isEmpty() ? path.substring(1) : hosted + path).split("/", 2);
    return new Request(
        http.method().name(),
        path,
        hosted.isEmpty() ? target[0] : "/" + hosted + target[0],
        parts[0],
        parts.length == 1 ? "" : LeadingSlashes.drop(parts[1]),
        Uris.parseQuery(target.length == 1 ? "" : target[1]),
        http.headers());
  }

  private static String bucketOfHost(String host, String suffix) {
    String name = PORT.matcher(host).replaceFirst("").toLowerCase(Locale.ROOT);
    return name.endsWith(suffix) ? name.substring(0, name.length() - suffix.length()) : "";
  }

  public @Nullable String header(String name) {
    return headers.get(name);
  }

  /** Empty if it is missing. */
  public String parameter(String name) {
    return query.getOrDefault(name, "");
  }

  /** A parameter that counts something. */
  public int count(String name, int defaultValue) throws S3Exception {
    String text = query.get(name);
    return text == null ? defaultValue : (int) Math.min(number(name, text), Integer.MAX_VALUE);
  }

  /** Parses a whole number that is not negative. */
  public static long number(String name, String text) throws S3Exception {
    if (text.isEmpty() || text.length() > 18 || !text.chars().allMatch(c -> c >= '0' && c <= '9')) {
      throw S3Error.INVALID_ARGUMENT.because(name + " must be a whole number, and not negative");
    }
    return Long.parseLong(text);
  }

  /** Adds a header from a query or a form, unless the request has it. */
  public void addHeader(String name, String text) throws S3Exception {
    if (name.isEmpty() || HttpHeaderValidationUtil.validateToken(name) >= 0) {
      throw S3Error.INVALID_ARGUMENT.because("'" + name + "' cannot be the name of a header");
    }
    if (!headers.contains(name)) {
      headers.set(name, Uris.toHeader(text));
    }
  }

  public boolean isRead() {
    return method().equals("GET") || method().equals("HEAD");
  }
}
