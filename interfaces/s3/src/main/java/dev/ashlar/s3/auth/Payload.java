package dev.ashlar.s3.auth;

import dev.ashlar.http.Body;
import dev.ashlar.s3.wire.Algorithm;
import dev.ashlar.s3.wire.Checksum;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.WritableByteChannel;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The data of a request. Its end is reported only after all its digests have been verified. */
public final class Payload implements Body {
  private static final String DECODED_LENGTH = "x-amz-decoded-content-length";
  private static final Pattern SHA256 = Pattern.compile("\\p{XDigit}{64}");

  private final Body source;
  private final HttpHeaders headers;
  private final long length;
  private final MessageDigest md5 = Algorithm.digest("MD5");
  private final byte @Nullable [] expectedMd5;
  private final @Nullable MessageDigest sha256;
  private @Nullable Algorithm algorithm;
  private Algorithm.@Nullable Running running;
  private boolean expectsChecksum;
  private long minBytes;
  private long maxBytes = Long.MAX_VALUE;
  private long size;
  private @Nullable Result result;

  /**
   * @param md5 in hexadecimal digits
   */
  public record Result(long size, String md5, @Nullable Checksum checksum) {}

  private Payload(Body source, HttpHeaders headers, long length, boolean hashed)
      throws S3Exception {
    this.source = source;
    this.headers = headers;
    this.length = length;
    sha256 = hashed ? Algorithm.digest("SHA-256") : null;
    String given = headers.get("content-md5");
    if (given != null && !given.matches("[A-Za-z0-9+/]{22}==")) {
      throw S3Error.INVALID_DIGEST.because("Content-MD5 must be 16 bytes in Base64");
    }
    expectedMd5 = given == null ? null : Base64.getDecoder().decode(given);
  }

  /** The body of a request, in any of the five forms. */
  public static Payload of(Request request, @Nullable Signature signature, Body body)
      throws S3Exception {
    HttpHeaders headers = request.headers();
    String form = headers.get(Authenticator.PAYLOAD_HEADER, Authenticator.UNSIGNED);
    Body source =
        switch (form) {
          case "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" -> new ChunkedBody(body, signature, false);
          case "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER" ->
              new ChunkedBody(body, signature, true);
          case "STREAMING-UNSIGNED-PAYLOAD-TRAILER" -> new ChunkedBody(body, null, true);
          default -> body;
        };
    boolean chunked = source instanceof ChunkedBody;
    boolean hashed = SHA256.matcher(form).matches();
    if (!chunked
        && ((!hashed && !form.equals(Authenticator.UNSIGNED))
            || headers.contains(DECODED_LENGTH))) {
      throw S3Error.INVALID_ARGUMENT.because(
          Authenticator.PAYLOAD_HEADER + " does not name a known form of this payload");
    }
    String lengthHeader = chunked ? DECODED_LENGTH : "content-length";
    String length = headers.get(lengthHeader);
    return new Payload(
        source, headers, length == null ? -1 : Request.number(lengthHeader, length), hashed);
  }

  /** The file of a form whose fields have become headers. */
  public static Payload of(HttpHeaders fields, PostPolicy policy, Body file) throws S3Exception {
    Payload payload = new Payload(file, fields, -1, false);
    payload.minBytes = policy.minBytes();
    payload.maxBytes = policy.maxBytes();
    return payload;
  }

  /** The declared size, or -1. */
  public long length() {
    return length;
  }

  public Payload limitedTo(long bytes) throws S3Exception {
    maxBytes = Math.min(maxBytes, bytes);
    requireAtMostLimit(length);
    return this;
  }

  /**
   * Verifies the checksum that the request has in a header or a trailer.
   *
   * @param required computed in any case, and the only one allowed
   */
  public Payload withChecksum(@Nullable Algorithm required) throws S3Exception {
    Checksum inHeader = Checksum.in(headers);
    String trailer = headers.get("x-amz-trailer");
    if (inHeader != null && trailer != null) {
      throw S3Error.INVALID_REQUEST.because("A request can have only one checksum");
    }
    expectsChecksum = inHeader != null || trailer != null;
    algorithm =
        inHeader != null
            ? inHeader.algorithm()
            : trailer != null
                ? Algorithm.parse(
                    trailer.toLowerCase(Locale.ROOT).replace(Algorithm.HEADER_PREFIX, ""))
                : required;
    if (required != null && algorithm != required) {
      throw S3Error.INVALID_REQUEST.because(
          "The upload was started with the checksum " + required + ", not " + algorithm);
    }
    running = algorithm == null ? null : algorithm.start();
    return this;
  }

  @Override
  public @Nullable ByteBuffer next() throws IOException {
    ByteBuffer data = source.next();
    if (data == null) {
      result = result == null ? verify() : result;
      return null;
    }
    size += data.remaining();
    requireAtMostLimit(size);
    md5.update(data.duplicate());
    if (sha256 != null) {
      sha256.update(data.duplicate());
    }
    if (running != null) {
      running.update().accept(data.duplicate());
    }
    return data;
  }

  private void requireAtMostLimit(long bytes) throws S3Exception {
    if (bytes > maxBytes) {
      throw S3Error.ENTITY_TOO_LARGE.because(
          "The data of this request can have " + maxBytes + " bytes at most");
    }
  }

  private Result verify() throws S3Exception {
    if (length >= 0 && size != length) {
      throw S3Error.INCOMPLETE_BODY.because("The body has " + size + " bytes instead of " + length);
    }
    if (size < minBytes) {
      throw S3Error.ENTITY_TOO_SMALL.because("The file must have at least " + minBytes + " bytes");
    }
    if (sha256 != null
        && !HexFormat.of()
            .formatHex(sha256.digest())
            .equalsIgnoreCase(headers.get(Authenticator.PAYLOAD_HEADER))) {
      throw S3Error.SHA256_MISMATCH.because(
          "The data does not match " + Authenticator.PAYLOAD_HEADER);
    }
    byte[] digest = md5.digest();
    if (expectedMd5 != null && !Arrays.equals(digest, expectedMd5)) {
      throw S3Error.BAD_DIGEST.because("The data does not match Content-MD5");
    }
    Checksum checksum =
        algorithm == null || running == null
            ? null
            : Checksum.of(algorithm, running.finish().get());
    Checksum inTrailer =
        source instanceof ChunkedBody chunked ? Checksum.in(chunked.trailers()) : null;
    if ((inTrailer != null && !inTrailer.equals(checksum))
        || (inTrailer == null
            && expectsChecksum
            && !Objects.equals(checksum, Checksum.in(headers)))) {
      throw S3Error.BAD_DIGEST.because(
          "The data does not match its checksum, or the announced trailer is missing");
    }
    return new Result(size, HexFormat.of().formatHex(digest), checksum);
  }

  /** Available after the end. */
  public Result result() {
    return Objects.requireNonNull(result, "The payload has not been read");
  }

  public byte[] readAll() throws IOException {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    WritableByteChannel channel = Channels.newChannel(all);
    for (ByteBuffer data = next(); data != null; data = next()) {
      channel.write(data);
    }
    return all.toByteArray();
  }
}
