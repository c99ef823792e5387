package dev.ashlar.cli.posix;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * Checks that names from the operating system are valid UTF-8. The JDK decodes invalid bytes to
 * U+FFFD, which is also a valid character, so only the original bytes can tell the two apart.
 */
public final class Utf8 {
  private static final String REPLACEMENT = "\uFFFD";
  private static final String REPLACEMENT_IN_URI = "%EF%BF%BD";

  private Utf8() {}

  /** Whether a name or link target read from a file system is valid. */
  public static boolean isValid(Path path) {
    String text = path.toString();
    if (!text.contains(REPLACEMENT)) {
      return true;
    }
    String original = Path.of("/").resolve(path).toUri().getRawPath(); // percent-encoded bytes
    return text.split(REPLACEMENT, -1).length == original.split(REPLACEMENT_IN_URI, -1).length;
  }

  /** Whether an argument of this process was valid before the JDK decoded it. */
  public static boolean isValidArgument(String argument) throws IOException {
    if (!argument.contains(REPLACEMENT)) {
      return true;
    }
    String commandLine =
        Files.readString(Path.of("/proc/self/cmdline"), StandardCharsets.ISO_8859_1);
    for (String word : commandLine.split("\0", -1)) {
      byte[] original = word.getBytes(StandardCharsets.ISO_8859_1);
      if (new String(original, UTF_8).equals(argument)
          && !Arrays.equals(original, argument.getBytes(UTF_8))) {
        return false;
      }
    }
    return true;
  }
}
