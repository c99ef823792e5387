package dev.ashlar.s3.wire;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.http.Body;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads multipart/form-data as a stream. As a {@link Body}, it is the content of the present part.
 */
public final class FormReader implements Body {
  private static final Pattern BOUNDARY =
      Pattern.compile("(?i)multipart/form-data\\s*;.*\\bboundary=\"?([^\";]{1,70})\"?.*");
  private static final Pattern PARAMETER =
      Pattern.compile("(?i);\\s*(name|filename)=(?:\"([^\"]*)\"|([^;\\s]*))");
  private static final byte[] LINE_END = {'\r', '\n'};

  /** The limit on the fields before the file, which are read before authentication. */
  private static final int MAX_FIELD_BYTES = 24 << 10;

  /** The start of a part. Its name is in lower case. */
  public record Part(String name, String filename) {}

  private final Body source;
  private final byte[] delimiter;
  private final ByteBuffer window = ByteBuffer.allocate(32 << 10).put(LINE_END).flip();
  private ByteBuffer pending = ByteBuffer.allocate(0);
  private int fieldBytes;
  private boolean atPartEnd;

  public FormReader(Body source, String contentType) throws IOException {
    Matcher matcher = BOUNDARY.matcher(contentType);
    if (!matcher.matches()) {
      throw malformed("its Content-Type must be multipart/form-data with a boundary");
    }
    this.source = source;
    delimiter = ("\r\n--" + matcher.group(1)).getBytes(ISO_8859_1);
    var _ = text(); // the preamble
  }

  /** Moves on, after the previous part has been read. Returns null after the last. */
  public @Nullable Part nextPart() throws IOException {
    while (window.remaining() < 2) {
      fill();
    }
    if (window.get(window.position()) == '-') {
      return null;
    }
    var _ = textUntil(LINE_END);
    Map<String, String> found = new HashMap<>();
    for (String line = textUntil(LINE_END); !line.isEmpty(); line = textUntil(LINE_END)) {
      if (line.toLowerCase(Locale.ROOT).startsWith("content-disposition:")) {
        PARAMETER
            .matcher(line)
            .results()
            .forEach(match ->
                found.put(
                    match.group(1).toLowerCase(Locale.ROOT),
                    Objects.requireNonNullElse(match.group(2), match.group(3))));
      }
    }
    atPartEnd = false;
    return new Part(
        found.getOrDefault("name", "").toLowerCase(Locale.ROOT),
        found.getOrDefault("filename", ""));
  }

  /** The content of the present part. */
  public String text() throws IOException {
    return textUntil(delimiter);
  }

  private String textUntil(byte[] end) throws IOException {
    int at = find(end);
    while (at < 0 && fieldBytes + window.remaining() <= MAX_FIELD_BYTES) {
      fill();
      at = find(end);
    }
    fieldBytes += at + end.length;
    if (at < 0 || fieldBytes > MAX_FIELD_BYTES) {
      throw malformed("the fields before the file can have " + MAX_FIELD_BYTES + " bytes at most");
    }
    try {
      return UTF_8.newDecoder().decode(take(at, end.length)).toString();
    } catch (CharacterCodingException e) {
      throw S3Error.MALFORMED_POST_REQUEST.because("The fields of a form must be UTF-8", e);
    }
  }

  @Override
  public @Nullable ByteBuffer next() throws IOException {
    if (atPartEnd) {
      return null;
    }
    while (window.remaining() < delimiter.length) {
      fill();
    }
    int at = find(delimiter);
    atPartEnd = at >= 0;
    return atPartEnd
        ? take(at, delimiter.length)
        : take(window.remaining() - delimiter.length + 1, 0);
  }

  private ByteBuffer take(int length, int skipped) {
    ByteBuffer bytes = window.slice(window.position(), length);
    window.position(window.position() + length + skipped);
    return bytes;
  }

  private int find(byte[] wanted) {
    byte[] bytes = window.array();
    for (int at = window.position(); at + wanted.length <= window.limit(); at++) {
      if (bytes[at] == wanted[0]
          && Arrays.equals(bytes, at, at + wanted.length, wanted, 0, wanted.length)) {
        return at - window.position();
      }
    }
    return -1;
  }

  private void fill() throws IOException {
    while (!pending.hasRemaining()) {
      ByteBuffer more = source.next();
      if (more == null) {
        throw malformed("it ends within a part");
      }
      pending = more;
    }
    window.compact();
    int count = Math.min(window.remaining(), pending.remaining());
    window.put(pending.slice(pending.position(), count)).flip();
    pending.position(pending.position() + count);
  }

  private static S3Exception malformed(String reason) {
    return S3Error.MALFORMED_POST_REQUEST.because("The form is invalid: " + reason);
  }
}
