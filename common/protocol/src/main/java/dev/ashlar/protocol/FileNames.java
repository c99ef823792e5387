package dev.ashlar.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.util.stream.IntStream;

/**
 * The rules for file names, which masters enforce and clients check early.
 *
 * <p>Names and link targets are byte strings, written as text. A byte that is not part of valid
 * UTF-8 becomes NUL followed by the character with its value. No name contains NUL otherwise, so
 * the mapping is exact.
 */
public final class FileNames {
  private static final int MAX_BYTES = 255;
  private static final char ESCAPE = '\0';

  private FileNames() {}

  /** Fails with INVALID or NAME_TOO_LONG unless a file can have this name. */
  public static void check(String name) throws AshlarException {
    if (name.isEmpty()
        || name.equals(".")
        || name.equals("..")
        || name.indexOf('/') >= 0
        || !isByteString(name)) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "'"
              + name.replace('\0', '?')
              + "' cannot be the name of a file: it must not be empty, '.' or '..', nor contain '/' or NUL");
    }
    byte[] bytes = toBytes(name);
    if (bytes.length > MAX_BYTES) {
      throw new AshlarException(
          ErrorCode.NAME_TOO_LONG,
          "A name of "
              + bytes.length
              + " bytes is too long: at most "
              + MAX_BYTES
              + " are allowed");
    }
    if (!fromBytes(bytes).equals(name)) {
      throw new AshlarException(ErrorCode.INVALID, "A name must be valid Unicode text");
    }
  }

  /** Whether the text has bytes that are not UTF-8, or NUL. */
  public static boolean hasEscapes(String text) {
    return text.indexOf(ESCAPE) >= 0;
  }

  /** Whether each NUL in the text is one that {@link #fromBytes} would write. */
  public static boolean isByteString(String text) {
    if (!hasEscapes(text)) {
      return true;
    }
    byte[] bytes = toBytes(text);
    return IntStream.range(0, bytes.length).noneMatch(i -> bytes[i] == 0)
        && fromBytes(bytes).equals(text);
  }

  /** The text form of a name, path or link target. */
  public static String fromBytes(byte[] bytes) {
    String plain = new String(bytes, UTF_8);
    if (plain.indexOf('\uFFFD') < 0) {
      return plain;
    }
    CharsetDecoder decoder = UTF_8.newDecoder();
    ByteBuffer in = ByteBuffer.wrap(bytes);
    CharBuffer out = CharBuffer.allocate(2 * bytes.length);
    while (decoder.decode(in, out, true).isError()) {
      out.put(ESCAPE).put((char) Byte.toUnsignedInt(in.get()));
    }
    return out.flip().toString();
  }

  /** The inverse of {@link #fromBytes}. */
  public static byte[] toBytes(String text) {
    if (!hasEscapes(text)) {
      return text.getBytes(UTF_8);
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    int start = 0;
    for (int at = 0; at + 1 < text.length(); at++) {
      char next = text.charAt(at + 1);
      if (text.charAt(at) == ESCAPE && next >= 0x80 && next <= 0xff) {
        out.writeBytes(text.substring(start, at).getBytes(UTF_8));
        out.write(next);
        start = at + 2;
      }
    }
    out.writeBytes(text.substring(start).getBytes(UTF_8));
    return out.toByteArray();
  }
}
