package dev.ashlar.s3.auth;

import dev.ashlar.http.Body;
import dev.ashlar.s3.wire.Algorithm;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Removes the framing of aws-chunked, and verifies its signatures. */
final class ChunkedBody implements Body {
  private static final Pattern HEAD =
      Pattern.compile("(\\p{XDigit}{1,15})(?:;chunk-signature=(\\p{XDigit}{64}))?");
  private static final Pattern TRAILER = Pattern.compile("([\\w-]+):\\s*(\\p{Graph}*)\\s*");
  private static final String EMPTY_HASH = Signature.hash("");
  private static final int MAX_LINE = 256;
  private static final int MAX_TRAILER_LINES = 8;

  private final Body source;
  private final boolean hasTrailer;
  private final MessageDigest hash = Algorithm.digest("SHA-256");
  private final HttpHeaders trailers = new DefaultHttpHeaders();

  /** The last verified signature; null if the chunks are unsigned. */
  private @Nullable Signature signature;

  private ByteBuffer pending = ByteBuffer.allocate(0);
  private @Nullable String chunkSignature;
  private long left;
  private boolean started;
  private boolean ended;

  ChunkedBody(Body source, @Nullable Signature seed, boolean hasTrailer) {
    this.source = source;
    this.signature = seed;
    this.hasTrailer = hasTrailer;
  }

  /** Complete after the end of the body. */
  HttpHeaders trailers() {
    return trailers;
  }

  @Override
  public @Nullable ByteBuffer next() throws IOException {
    if (left == 0 && !ended) {
      startChunk();
    }
    if (ended) {
      return null;
    }
    if (!fill()) {
      throw incomplete();
    }
    ByteBuffer data = pending.slice(pending.position(), (int) Math.min(left, pending.remaining()));
    pending.position(pending.position() + data.remaining());
    left -= data.remaining();
    if (signature != null) {
      hash.update(data.duplicate());
    }
    return data;
  }

  private void startChunk() throws IOException {
    if (started) {
      verifyChunk();
      if (!line().isEmpty()) {
        throw malformed();
      }
    }
    started = true;
    Matcher head = HEAD.matcher(line());
    if (!head.matches()) {
      throw malformed();
    }
    left = Long.parseLong(head.group(1), 16);
    chunkSignature = head.group(2);
    if (left == 0) {
      verifyChunk();
      readTrailers();
      ended = true;
    }
  }

  private void verifyChunk() throws S3Exception {
    if (signature != null) {
      signature =
          signature.next(
              "PAYLOAD",
              EMPTY_HASH + "\n" + HexFormat.of().formatHex(hash.digest()),
              Objects.requireNonNullElse(chunkSignature, ""));
    }
  }

  /** Clients differ in the empty lines that they send. */
  private void readTrailers() throws IOException {
    StringBuilder signed = new StringBuilder();
    String given = "";
    for (int lines = 1; fill(); lines++) {
      String line = line();
      Matcher trailer = TRAILER.matcher(line);
      if (lines > MAX_TRAILER_LINES || !(line.isEmpty() || (hasTrailer && trailer.matches()))) {
        throw malformed();
      }
      if (line.startsWith("x-amz-trailer-signature:")) {
        given = trailer.group(2);
      } else if (!line.isEmpty()) {
        trailers.add(trailer.group(1), trailer.group(2));
        signed.append(trailer.group(1)).append(':').append(trailer.group(2)).append('\n');
      }
    }
    if (signature != null && hasTrailer) {
      signature = signature.next("TRAILER", Signature.hash(signed.toString()), given);
    }
  }

  private String line() throws IOException {
    StringBuilder line = new StringBuilder();
    while (line.length() < MAX_LINE) {
      if (!fill()) {
        throw incomplete();
      }
      char next = (char) Byte.toUnsignedInt(pending.get());
      if (next == '\n') {
        return line.toString().stripTrailing();
      }
      line.append(next);
    }
    throw malformed();
  }

  /** Returns false at the end of the source. */
  private boolean fill() throws IOException {
    while (!pending.hasRemaining()) {
      ByteBuffer more = source.next();
      if (more == null) {
        return false;
      }
      pending = more;
    }
    return true;
  }

  private static S3Exception incomplete() {
    return S3Error.INCOMPLETE_BODY.because("The body ends before its last chunk");
  }

  private static S3Exception malformed() {
    return S3Error.INVALID_REQUEST.because("The body is not valid aws-chunked encoding");
  }
}
