package dev.ashlar.client;

import dev.ashlar.protocol.message.Attr;
import java.util.Objects;

/**
 * Bytes of one version of a file. A {@link FileReader} keeps a version available after the file has
 * changed.
 */
public record FileRange(Attr file, long offset, long length) {
  /** Throws IndexOutOfBoundsException unless the range is within the file. */
  public FileRange {
    Objects.checkFromIndexSize(offset, length, file.size());
  }

  /** All bytes of a file. */
  public static FileRange whole(Attr file) {
    return new FileRange(file, 0, file.size());
  }
}
