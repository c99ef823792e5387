package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.io.PositionedChannel;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.Arrays;

/** The channel through which a {@code DirectAppender} writes a recorded file. */
final class CrashChannel extends PositionedChannel {
  private final CrashIo io;
  private final CrashIo.Content content;
  private long next;

  CrashChannel(CrashIo io, CrashIo.Content content) {
    this.io = io;
    this.content = content;
  }

  @Override
  public int read(ByteBuffer into, long position) {
    int n = content.read(into, position);
    return n == 0 && into.hasRemaining() ? -1 : n;
  }

  @Override
  public int write(ByteBuffer from, long position) throws IOException {
    int bytes = from.remaining();
    io.write(content, position, CrashIo.bytes(bytes, from));
    return bytes;
  }

  @Override
  public long write(ByteBuffer[] from, int offset, int length) throws IOException {
    ByteBuffer[] parts = Arrays.copyOfRange(from, offset, offset + length);
    int bytes = Arrays.stream(parts).mapToInt(ByteBuffer::remaining).sum();
    io.write(content, next, CrashIo.bytes(bytes, parts));
    next += bytes;
    return bytes;
  }

  @Override
  public FileChannel position(long position) {
    next = position;
    return this;
  }

  @Override
  public FileChannel truncate(long size) throws IOException {
    io.truncate(content, size);
    return this;
  }

  @Override
  public void force(boolean metaData) throws IOException {
    io.sync(content);
  }

  @Override
  public long size() {
    return content.size();
  }
}
