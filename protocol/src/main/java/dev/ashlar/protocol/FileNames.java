package dev.ashlar.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;

/** The rules for file names, which masters enforce and clients check early. */
public final class FileNames {
  private static final int MAX_BYTES = 255;

  private FileNames() {}

  /** Fails with INVALID or NAME_TOO_LONG unless a file can have this name. */
  public static void check(String name) throws AshlarException {
    if (name.isEmpty()
        || name.equals(".")
        || name.equals("..")
        || name.indexOf('/') >= 0
        || name.indexOf('\0') >= 0) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "'"
              + name.replace('\0', '?')
              + "' cannot be the name of a file: it must not be empty, '.' or '..', nor contain '/' or NUL");
    }
    byte[] bytes = name.getBytes(UTF_8);
    if (bytes.length > MAX_BYTES) {
      throw new AshlarException(
          ErrorCode.NAME_TOO_LONG,
          "A name of "
              + bytes.length
              + " bytes is too long: at most "
              + MAX_BYTES
              + " are allowed");
    }
    if (!new String(bytes, UTF_8).equals(name)) {
      throw new AshlarException(ErrorCode.INVALID, "A name must be valid Unicode text");
    }
  }
}
