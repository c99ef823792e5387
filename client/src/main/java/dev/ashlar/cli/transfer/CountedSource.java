package dev.ashlar.cli.transfer;

import dev.ashlar.cli.Progress;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.ScatteringByteChannel;

/** A source whose bytes are counted as they are taken. Does not own the channel. */
record CountedSource(ReadableByteChannel source, Progress progress)
    implements ScatteringByteChannel {
  @Override
  public long read(ByteBuffer[] targets) throws IOException {
    return read(targets, 0, targets.length);
  }

  @Override
  public long read(ByteBuffer[] targets, int offset, int length) throws IOException {
    if (source instanceof ScatteringByteChannel scattering) {
      long n = scattering.read(targets, offset, length);
      progress.bytes(Math.max(0, n));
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
    int n = source.read(target);
    if (n > 0) {
      progress.bytes(n);
    }
    return n;
  }

  @Override
  public boolean isOpen() {
    return source.isOpen();
  }

  @Override
  public void close() {}
}
