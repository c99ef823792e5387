package dev.ashlar.s3.wire;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.handler.codec.http.HttpHeaderValidationUtil;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.HexFormat;
import java.util.Map;
import java.util.SortedMap;
import java.util.StringJoiner;
import java.util.TreeMap;

/** Percent encoding, and the pairs of a query. */
public final class Uris {
  private static final HexFormat HEX = HexFormat.of().withUpperCase();

  private Uris() {}

  public static String encode(String text) {
    return encode(text, "-._~");
  }

  public static String encodePath(String text) {
    return encode(text, "-._~/");
  }

  private static String encode(String text, String kept) {
    StringBuilder encoded = new StringBuilder(text.length());
    for (byte b : text.getBytes(UTF_8)) {
      if (b > 0 && (Character.isLetterOrDigit(b) || kept.indexOf(b) >= 0)) {
        encoded.append((char) b);
      } else {
        HEX.toHexDigits(encoded.append('%'), b);
      }
    }
    return encoded.toString();
  }

  /**
   * @param raw has one character for each byte, as HTTP headers do
   */
  public static String decode(String raw) throws S3Exception {
    ByteBuffer bytes = ByteBuffer.allocate(raw.length());
    try {
      for (int at = 0; at < raw.length(); ) {
        boolean escaped = raw.charAt(at) == '%';
        bytes.put((byte) (escaped ? HexFormat.fromHexDigits(raw, at + 1, at + 3) : raw.charAt(at)));
        at += escaped ? 3 : 1;
      }
      return UTF_8.newDecoder().decode(bytes.flip()).toString();
    } catch (CharacterCodingException | IllegalArgumentException | IndexOutOfBoundsException e) {
      throw S3Error.INVALID_URI.because("A URI must be UTF-8 in percent encoding", e);
    }
  }

  /** Parses {@code a=1&b}. A name must not occur twice. */
  public static SortedMap<String, String> parseQuery(String raw) throws S3Exception {
    SortedMap<String, String> pairs = new TreeMap<>();
    for (String pair : raw.replace('+', ' ').split("&", -1)) {
      String[] parts = pair.split("=", 2);
      if (!pair.isEmpty()
          && pairs.put(decode(parts[0]), parts.length == 1 ? "" : decode(parts[1])) != null) {
        throw S3Error.INVALID_ARGUMENT.because("'" + parts[0] + "' is given twice");
      }
    }
    return pairs;
  }

  public static String formatQuery(Map<String, String> pairs) {
    StringJoiner query = new StringJoiner("&");
    pairs.forEach((name, value) -> query.add(encode(name) + "=" + encode(value)));
    return query.toString();
  }

  /** Turns text into the value of a header, with one character for each byte of UTF-8. */
  public static String toHeader(String text) throws S3Exception {
    String value = new String(text.strip().getBytes(UTF_8), ISO_8859_1);
    if (HttpHeaderValidationUtil.validateValidHeaderValue(value) >= 0) {
      throw S3Error.INVALID_ARGUMENT.because(
          "The value of a header cannot have control characters");
    }
    return value;
  }
}
