package dev.ashlar.s3.storage;

import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import io.netty.handler.codec.DateFormatter;
import io.netty.handler.codec.http.HttpHeaders;
import java.time.Instant;
import java.util.Date;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The conditional headers of a request.
 *
 * @param prefix of their names, for those about the source of a copy
 */
public record Preconditions(HttpHeaders headers, String prefix) {
  public Preconditions(Request request) {
    this(request.headers(), "");
  }

  /** Whether a change depends on the present object. */
  public boolean restrictsChange() {
    return headers.contains("if-match")
        || headers.contains("if-none-match")
        || headers.contains("if-unmodified-since");
  }

  /** Fails unless the object, which may be missing, can be replaced. */
  public void requireForChange(@Nullable StoredObject object) throws S3Exception {
    if (object == null) {
      if (headers.contains("if-match")) {
        throw StoredObject.missing();
      }
    } else if (!allowsRead(object) && headers.contains("if-none-match")) {
      throw failed();
    }
  }

  /** Returns false if the client has the object already, and fails if it expects another. */
  public boolean allowsRead(StoredObject object) throws S3Exception {
    String match = headers.get(prefix + "if-match");
    Instant unmodifiedSince = time(headers.get(prefix + "if-unmodified-since"));
    if (match != null
        ? !matches(match, object)
        : unmodifiedSince != null && object.modified().isAfter(unmodifiedSince)) {
      throw failed();
    }
    String noneMatch = headers.get(prefix + "if-none-match");
    Instant modifiedSince = time(headers.get(prefix + "if-modified-since"));
    return noneMatch != null
        ? !matches(noneMatch.replace("W/", ""), object)
        : modifiedSince == null || object.modified().isAfter(modifiedSince);
  }

  /** Whether a Range header applies. */
  public boolean allowsRange(StoredObject object) {
    String expected = headers.get("if-range");
    return expected == null
        || object.digest().hasEtag(expected)
        || object.modified().equals(time(expected));
  }

  public static boolean matches(String etags, StoredObject object) {
    return etags.equals("*") || Stream.of(etags.split(",", -1)).anyMatch(object.digest()::hasEtag);
  }

  /** Null unless the text is an HTTP date. */
  public static @Nullable Instant time(@Nullable String text) {
    Date date = text == null ? null : DateFormatter.parseHttpDate(text);
    return date == null ? null : date.toInstant();
  }

  public static S3Exception failed() {
    return S3Error.PRECONDITION_FAILED.because("At least one of the preconditions does not hold");
  }

  public static S3Exception conflict(Throwable cause) {
    return S3Error.CONDITIONAL_REQUEST_CONFLICT.because(
        "The object changed during the request: try again", cause);
  }
}
