package dev.ashlar.client;

import dev.ashlar.client.internal.read.Ranges;
import dev.ashlar.client.internal.read.StripedReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.util.List;

/** Presents the internal reader as a {@link FileReader}. */
record PinnedFileReader(StripedReader reader) implements FileReader {

  @Override
  public Attr attr() {
    return reader.attr();
  }

  @Override
  public int read(long offset, ByteBuffer target) throws AshlarException {
    return reader.read(offset, target);
  }

  @Override
  public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    Ranges.requirePairs(offsets, targets);
    reader.read(offsets, targets);
  }

  @Override
  public long transferTo(long offset, long length, WritableByteChannel target) throws IOException {
    return reader.transferTo(offset, length, target);
  }

  @Override
  public List<DataRange> dataRanges(long offset, long length, int limit) throws AshlarException {
    return DataRange.copyOf(reader.dataRanges(offset, length, limit));
  }

  @Override
  public void close() {
    reader.close();
  }

  @Override
  public int alignedLength(long offset, int maxLength) throws AshlarException {
    return reader.alignedLength(offset, maxLength);
  }
}
