package dev.ashlar.chunkserver.store.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;

/**
 * A base class for the channels of simulated {@link SegmentFile}s, which need only positional I/O.
 * Every operation that a subclass does not override is unsupported.
 */
public abstract class PositionedChannel extends FileChannel {
  private static UnsupportedOperationException unsupported() {
    return new UnsupportedOperationException("Only positional I/O is supported");
  }

  @Override
  public int read(ByteBuffer into) {
    throw unsupported();
  }

  @Override
  public long read(ByteBuffer[] into, int offset, int length) {
    throw unsupported();
  }

  @Override
  public int write(ByteBuffer from) {
    throw unsupported();
  }

  @Override
  public long write(ByteBuffer[] from, int offset, int length) throws IOException {
    throw unsupported();
  }

  @Override
  public long position() {
    throw unsupported();
  }

  @Override
  public FileChannel position(long position) {
    throw unsupported();
  }

  @Override
  public FileChannel truncate(long size) throws IOException {
    throw unsupported();
  }

  @Override
  public void force(boolean metaData) throws IOException {
    throw unsupported();
  }

  @Override
  public long transferTo(long position, long count, WritableByteChannel target) throws IOException {
    throw unsupported();
  }

  @Override
  public long transferFrom(ReadableByteChannel source, long position, long count) {
    throw unsupported();
  }

  @Override
  public int write(ByteBuffer from, long position) throws IOException {
    throw unsupported();
  }

  @Override
  public MappedByteBuffer map(MapMode mode, long position, long size) {
    throw unsupported();
  }

  @Override
  public FileLock lock(long position, long size, boolean shared) {
    throw unsupported();
  }

  @Override
  public FileLock tryLock(long position, long size, boolean shared) {
    throw unsupported();
  }

  @Override
  protected void implCloseChannel() {}
}
