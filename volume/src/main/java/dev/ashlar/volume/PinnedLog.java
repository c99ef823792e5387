package dev.ashlar.volume;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.LogSource;
import java.nio.ByteBuffer;

/** One committed version of a log, which stays readable whatever happens to the file. */
record PinnedLog(FileReader reader) implements LogSource, AutoCloseable {
  @Override
  public long size() {
    return reader.size();
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    var _ = reader.read(offset, target);
    if (target.hasRemaining()) {
      throw Blocks.corrupt("data", offset / BLOCK_BYTES);
    }
  }

  @Override
  public void close() {
    reader.close();
  }
}
