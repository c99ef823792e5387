package dev.ashlar.cli.internal.repair;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/** A file or a volume that may have the bytes that another has lost, at the same offsets. */
public interface GoodCopy extends Closeable {
  long size();

  /** Fills the buffer. The range must lie within the copy. */
  void read(long offset, ByteBuffer target) throws IOException;
}
