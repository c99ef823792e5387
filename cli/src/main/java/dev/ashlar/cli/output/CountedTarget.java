package dev.ashlar.cli.output;

import dev.ashlar.cli.Progress;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.GatheringByteChannel;
import java.nio.channels.WritableByteChannel;

/** Reports progress as bytes are written. Does not own the channel. */
public record CountedTarget(WritableByteChannel target, Progress progress)
    implements GatheringByteChannel {
  @Override
  public long write(ByteBuffer[] sources) throws IOException {
    return write(sources, 0, sources.length);
  }

  @Override
  public long write(ByteBuffer[] sources, int offset, int length) throws IOException {
    long n = gather(target, sources, offset, length);
    progress.transferred(n);
    return n;
  }

  /** A gathering write, or a write of the first remaining buffer if the channel has none. */
  static long gather(WritableByteChannel target, ByteBuffer[] sources, int offset, int length)
      throws IOException {
    if (target instanceof GatheringByteChannel gathering) {
      return gathering.write(sources, offset, length);
    }
    for (int i = offset; i < offset + length; i++) {
      if (sources[i].hasRemaining()) {
        return target.write(sources[i]);
      }
    }
    return 0;
  }

  @Override
  public int write(ByteBuffer source) throws IOException {
    int n = target.write(source);
    progress.transferred(n);
    return n;
  }

  @Override
  public boolean isOpen() {
    return target.isOpen();
  }

  @Override
  public void close() {}
}
