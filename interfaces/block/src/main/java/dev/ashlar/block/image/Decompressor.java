package dev.ashlar.block.image;

import dev.ashlar.cli.FailedException;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;

/** Decompresses an image with the usual program, and refuses bytes after the compressed stream. */
public final class Decompressor implements AutoCloseable {
  public static final String RAW_HINT = "To import its bytes as they are, add --format raw";

  private final ImageFormat format;
  private final TrailingZeros input;
  private final ExternalProgram program;

  public Decompressor(ImageFormat format, InputStream compressed) throws IOException {
    this.format = format;
    input = new TrailingZeros(compressed);
    String name = format.toString();
    program =
        ExternalProgram.start(
            format == ImageFormat.LZIP
                ? List.of(name, "-dc", "--trailing-error")
                : List.of(name, "-dc"),
            input);
  }

  /** A failure surfaces at the end of the stream, before the image counts as complete. */
  public InputStream output(String source) {
    return program.checkedOutput(() -> requireSuccess(source));
  }

  private void requireSuccess(String source) throws IOException {
    // bzip2 only warns, and leaves the rest of its input unread.
    boolean warned = program.messages().contains("trailing garbage");
    if (!warned) {
      program.requireSuccess(
          source,
          ". The image is damaged, or goes on after the end of its "
              + format
              + " stream. "
              + RAW_HINT);
    }
    if (warned || input.zeros > maxTrailingZeros()) {
      throw new FailedException(
          source
              + " goes on after the end of its "
              + format
              + " stream, so it may be a raw disk that begins with one. "
              + RAW_HINT);
    }
  }

  /**
   * The most zeros that a stream can end with, for the programs that skip further ones silently.
   */
  private long maxTrailingZeros() {
    return switch (format) {
      case XZ -> 0;
      case GZIP -> 9; // an empty last member
      case LZOP -> 64;
      default -> Long.MAX_VALUE;
    };
  }

  @Override
  public void close() {
    program.close();
  }

  private static final class TrailingZeros extends InputStream {
    private final InputStream source;

    /** Written only by the thread that feeds the program. */
    private volatile long zeros;

    TrailingZeros(InputStream source) {
      this.source = source;
    }

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return readNBytes(one, 0, 1) == 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] target, int offset, int length) throws IOException {
      int count = source.read(target, offset, length);
      int run = 0;
      while (run < count && target[offset + count - 1 - run] == 0) {
        run++;
      }
      long before = run < count ? 0 : zeros;
      zeros = before + run;
      return count;
    }
  }
}
