package dev.ashlar.cli.walk;

import dev.ashlar.cli.LocalPaths;
import dev.ashlar.protocol.FileNames;
import java.io.IOException;
import java.nio.file.Path;

/** A local path exceeds Linux's limit. {@link Tasks} reports only the first one. */
public final class PathTooLongException extends IOException {
  private static final long serialVersionUID = 1L;
  private static final int MAX_BYTES = 4095;
  private static final int SHOWN_CHARS = 80;

  private PathTooLongException(String path) {
    super(
        path.substring(0, SHOWN_CHARS)
            + "...: local paths are limited to "
            + MAX_BYTES
            + " bytes. All entries with longer paths were skipped; copy the deep directories separately");
  }

  /** Returns the path if it is within the limit. */
  public static Path check(Path path) throws PathTooLongException {
    if (FileNames.toBytes(LocalPaths.text(path)).length > MAX_BYTES) {
      throw new PathTooLongException(path.toString());
    }
    return path;
  }
}
