package dev.ashlar.hadoop;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import org.apache.hadoop.fs.FSExceptionMessages;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.StreamCapabilities;
import org.apache.hadoop.fs.Syncable;
import org.apache.hadoop.fs.impl.StoreImplementationUtils;
import org.jspecify.annotations.Nullable;

/** Appends to a file. Both hflush and hsync make the data durable and visible. Thread-safe. */
final class ClusterOutputStream extends OutputStream implements Syncable, StreamCapabilities {
  private static final int BUFFER_BYTES = 64 << 10;

  private final Path path;
  private final AshlarFileSystem fs;
  private final FileHandle file;
  private Runnable onClose;
  private final ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
  private boolean closed;

  /** A write that failed may have left a gap, so nothing may follow it. */
  private @Nullable IOException failure;

  ClusterOutputStream(Path path, AshlarFileSystem fs, FileHandle file, Runnable onClose) {
    this.path = path;
    this.fs = fs;
    this.file = file;
    this.onClose = onClose;
  }

  @Override
  public synchronized void write(int value) throws IOException {
    makeRoom(1);
    buffer.put((byte) value);
  }

  @Override
  public synchronized void write(byte[] bytes, int offset, int length) throws IOException {
    ByteBuffer source = ByteBuffer.wrap(bytes, offset, length);
    makeRoom(length);
    if (length < BUFFER_BYTES) {
      buffer.put(source);
    } else {
      append(source);
    }
  }

  private void makeRoom(int bytes) throws IOException {
    if (closed) {
      throw new IOException(path + ": " + FSExceptionMessages.STREAM_IS_CLOSED);
    }
    if (failure != null) {
      throw new IOException("An earlier write has failed: " + failure.getMessage(), failure);
    }
    if (bytes >= buffer.remaining() && buffer.position() > 0) {
      append(buffer.flip());
      buffer.clear();
    }
  }

  private void append(ByteBuffer source) throws IOException {
    try {
      var _ =
          Errors.transfer(path, () -> fs.append(file, source)); // a retry goes on at its position
    } catch (IOException e) {
      failure = e;
      throw e;
    }
  }

  @Override
  public void hflush() throws IOException {
    hsync();
  }

  @Override
  public void hsync() throws IOException {
    synchronized (this) {
      makeRoom(BUFFER_BYTES);
    }
    var _ = Errors.transfer(path, Calls.asCall(() -> fs.force(file)));
  }

  @Override
  public boolean hasCapability(String capability) {
    return StoreImplementationUtils.isProbeForSyncable(capability);
  }

  @Override
  public synchronized void close() throws IOException {
    if (closed) {
      return;
    }
    try {
      makeRoom(BUFFER_BYTES);
      var _ = Errors.transfer(path, () -> fs.fsync(file)); // a release cannot be repeated
      Errors.run(path, () -> fs.release(file));
    } finally {
      closed = true;
      release();
    }
  }

  /** Drops what has not been flushed. Later calls fail, also the first close. */
  synchronized void abort() {
    failure = new IOException(path + ": the lease was recovered");
    release();
  }

  private void release() {
    fs.abort(file);
    onClose.run();
    onClose = () -> {};
  }
}
