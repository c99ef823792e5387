package dev.ashlar.cli.transfer;

import dev.ashlar.cli.Progress;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.ScatteringByteChannel;
import java.util.Arrays;
import java.util.zip.Checksum;
import org.jspecify.annotations.Nullable;

/** Reports progress and updates a checksum as bytes are read. Does not own the channel. */
record CountedSource(ReadableByteChannel source, Progress progress, @Nullable Checksum checksum)
    implements ScatteringByteChannel {
  @Override
  public long read(ByteBuffer[] targets) throws IOException {
    return read(targets, 0, targets.length);
  }

  @Override
  public long read(ByteBuffer[] targets, int offset, int length) throws IOException {
    if (source instanceof ScatteringByteChannel scattering) {
      int[] starts = new int[length];
      Arrays.setAll(starts, i -> targets[offset + i].position());
      long n = scattering.read(targets, offset, length);
      for (int i = 0; i < length; i++) {
        count(targets[offset + i], starts[i]);
      }
      return n;
    }
    for (int i = offset; i < offset + length; i++) {
      if (targets[i].hasRemaining()) {
        return read(targets[i]);
      }
    }
    return 0;
  }

  @Override
  public int read(ByteBuffer target) throws IOException {
    int start = target.position();
    int n = source.read(target);
    count(target, start);
    return n;
  }

  private void count(ByteBuffer filled, int start) throws IOException {
    int n = filled.position() - start;
    if (checksum != null) {
      checksum.update(filled.slice(start, n));
    }
    progress.transferred(n);
  }

  @Override
  public boolean isOpen() {
    return source.isOpen();
  }

  @Override
  public void close() {}
}
