package dev.ashlar.cli.posix;

import dev.ashlar.protocol.FileNames;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * Checks that names from the operating system are valid UTF-8.
 *
 * @deprecated use {@link LocalPaths}, which converts any name
 */
@Deprecated
public final class Utf8 {
  private Utf8() {}

  /** Whether a name or link target read from a file system is valid. */
  public static boolean isValid(Path path) {
    return !FileNames.hasEscapes(LocalPaths.text(path));
  }

  /** Whether an argument of this process was valid before the JDK decoded it. */
  public static boolean isValidArgument(String argument) throws IOException {
    return !FileNames.hasEscapes(LocalPaths.arguments(List.of(argument)).getFirst());
  }
}
