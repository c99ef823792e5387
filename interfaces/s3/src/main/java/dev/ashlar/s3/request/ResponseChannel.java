package dev.ashlar.s3.request;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.GatheringByteChannel;
import java.util.Arrays;
import java.util.List;

/**
 * Sends a body of a known length without copying it. The head goes with the first bytes, so data
 * that cannot be read at all gets a proper error.
 */
public final class ResponseChannel implements GatheringByteChannel {
  private final Response response;
  private final int status;
  private long left;

  public ResponseChannel(Response response, int status, long length) {
    this.response = response;
    this.status = status;
    left = length;
  }

  @Override
  public long write(ByteBuffer[] sources, int offset, int length) throws IOException {
    if (!response.exchange().hasResponded()) {
      response.begin(status);
    }
    List<ByteBuffer> buffers = Arrays.asList(sources).subList(offset, offset + length);
    long bytes = buffers.stream().mapToLong(ByteBuffer::remaining).sum();
    left -= bytes;
    response.exchange().write(buffers, left == 0);
    buffers.forEach(buffer -> buffer.position(buffer.limit()));
    return bytes;
  }

  @Override
  public long write(ByteBuffer[] sources) throws IOException {
    return write(sources, 0, sources.length);
  }

  @Override
  public int write(ByteBuffer source) throws IOException {
    return (int) write(new ByteBuffer[] {source});
  }

  @Override
  public boolean isOpen() {
    return left > 0;
  }

  @Override
  public void close() {}
}
