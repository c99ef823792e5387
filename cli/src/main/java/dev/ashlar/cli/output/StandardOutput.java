package dev.ashlar.cli.output;

import dev.ashlar.cli.Terminal;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.GatheringByteChannel;
import java.nio.channels.WritableByteChannel;

/**
 * A channel for standard output that closes itself on the first failure, such as a broken pipe. Not
 * thread-safe; does not own the stream.
 */
public final class StandardOutput implements GatheringByteChannel {
  private final WritableByteChannel bytes;
  private boolean open = true;
  private boolean readerGone;

  public StandardOutput(Terminal terminal) {
    terminal.out().flush();
    bytes = terminal.bytes();
  }

  @Override
  public int write(ByteBuffer source) throws IOException {
    return (int) write(new ByteBuffer[] {source});
  }

  @Override
  public long write(ByteBuffer[] sources) throws IOException {
    return write(sources, 0, sources.length);
  }

  @Override
  public long write(ByteBuffer[] sources, int offset, int length) throws IOException {
    try {
      return CountedTarget.gather(bytes, sources, offset, length);
    } catch (IOException e) {
      open = false;
      readerGone = Terminal.isReaderGone(e);
      throw e;
    }
  }

  /** Whether a write failed because the pipe was closed. */
  public boolean readerGone() {
    return readerGone;
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public void close() {
    open = false;
  }
}
