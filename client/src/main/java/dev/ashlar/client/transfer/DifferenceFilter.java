package dev.ashlar.client.transfer;

import java.io.IOException;
import java.util.Arrays;

/**
 * Reduces the whole content of a file or volume to its differences from one that the receiver has.
 * It compares the bytes, because equal sizes and times prove nothing about unrelated files.
 */
public final class DifferenceFilter implements ChangeSink {
  private static final int BLOCK_BYTES = 4096;

  /** Reads a range of the receiver's content. */
  @FunctionalInterface
  public interface Original {
    byte[] read(long offset, int length) throws IOException;
  }

  private final ChangeSink sink;
  private final Original original;
  private final long commonBytes;
  private final String basePath;
  private long end;

  /**
   * @param commonBytes the smaller of the two sizes
   * @param basePath empty if the receiver changes its content in place; else the file from which a
   *     new one clones the equal ranges
   */
  public DifferenceFilter(ChangeSink sink, Original original, long commonBytes, String basePath) {
    this.sink = sink;
    this.original = original;
    this.commonBytes = commonBytes;
    this.basePath = basePath;
    end = sink.delivered();
  }

  @Override
  public long delivered() {
    return sink.delivered();
  }

  /** Takes the data in ascending order, and then the record that ends it. */
  @Override
  public void accept(Change change) throws IOException {
    if (change instanceof Change.Data(long offset, byte[] bytes)) {
      clearUpTo(offset);
      compare(offset, bytes);
      end = offset + bytes.length;
    } else if (!(change instanceof Change.Hole)) {
      clearUpTo(commonBytes);
      sink.accept(change);
    }
  }

  private void clearUpTo(long offset) throws IOException {
    long length = Math.min(offset, commonBytes) - end;
    if (length > 0 && basePath.isEmpty()) {
      sink.accept(new Change.Hole(end, length));
    }
  }

  private void compare(long offset, byte[] bytes) throws IOException {
    int common = Math.clamp(commonBytes - offset, 0, bytes.length);
    byte[] old = common == 0 ? new byte[0] : original.read(offset, common);
    for (int start = 0, stop = 0; start < bytes.length; start = stop) {
      boolean equal = isEqual(old, bytes, start);
      while (stop < bytes.length && isEqual(old, bytes, stop) == equal) {
        stop = Math.min(bytes.length, stop + BLOCK_BYTES);
      }
      if (!equal) {
        sink.accept(new Change.Data(offset + start, Arrays.copyOfRange(bytes, start, stop)));
      } else if (!basePath.isEmpty()) {
        sink.accept(new Change.Clone(offset + start, stop - start, basePath, 0, offset + start));
      }
    }
  }

  private static boolean isEqual(byte[] old, byte[] bytes, int start) {
    int stop = Math.min(bytes.length, start + BLOCK_BYTES);
    return stop <= old.length && Arrays.equals(old, start, stop, bytes, start, stop);
  }
}
