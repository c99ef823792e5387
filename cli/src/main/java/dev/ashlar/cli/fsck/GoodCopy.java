package dev.ashlar.cli.fsck;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** A file or a volume that may have the bytes that another has lost, at the same offsets. */
public interface GoodCopy extends Closeable {
  long size();

  /**
   * What another cluster knows about the version: the name of a volume's snapshot, or a file's time
   * of modification. Empty for a local copy, whose content must show that.
   */
  default Optional<String> version() {
    return Optional.empty();
  }

  /** Fills the buffer. The range must lie within the copy. */
  void read(long offset, ByteBuffer target) throws IOException;
}
