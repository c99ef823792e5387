package dev.ashlar.client;

import dev.ashlar.client.internal.file.PutWriter;
import dev.ashlar.client.internal.read.Ranges;
import dev.ashlar.client.internal.session.Names;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Presents an internal writer as a {@link FileWriter}, and ends it at its first failure. */
final class NewFileWriter implements FileWriter {
  private final PutWriter writer;
  private final CommitFiles.Name name;
  private final LongSupplier modifiedNs;
  private boolean open = true;
  private boolean committed;
  private @Nullable Throwable failure;

  NewFileWriter(PutWriter writer, CommitFiles.Name name, LongSupplier modifiedNs) {
    this.writer = writer;
    this.name = name;
    this.modifiedNs = modifiedNs;
  }

  @Override
  public int write(ByteBuffer source) throws AshlarException {
    checkOpen();
    int count = source.remaining();
    try {
      writer.write(source);
    } catch (Throwable e) {
      fail(e);
      throw e;
    }
    return count;
  }

  @Override
  public long transferFrom(ReadableByteChannel source, long limit) throws IOException {
    checkOpen();
    try {
      return writer.transferFrom(source, limit);
    } catch (AshlarException | RuntimeException | Error e) {
      fail(e); // any other IOException is the source's, and leaves this writer usable
      throw e;
    }
  }

  @Override
  public void skip(long bytes) throws AshlarException {
    checkOpen();
    long length = Ranges.end(size(), bytes, Long.MAX_VALUE) - size();
    try {
      if (length > 0 && !writer.trySkip(length)) {
        FileWriter.super.skip(length);
      }
    } catch (Throwable e) {
      fail(e);
      throw e;
    }
  }

  @Override
  public void reserve(long bytes) throws AshlarException {
    checkOpen();
    try {
      writer.reserve(bytes);
    } catch (Throwable e) {
      fail(e);
      throw e;
    }
  }

  @Override
  public void pause() throws AshlarException {
    checkOpen();
    try {
      writer.pause();
    } catch (Throwable e) {
      fail(e);
      throw e;
    }
  }

  @Override
  public long size() {
    return writer.size();
  }

  @Override
  public Attr commit() throws AshlarException {
    return commit(CommitOptions.DEFAULT);
  }

  @Override
  public Attr commit(CommitOptions options) throws AshlarException {
    checkOpen();
    try {
      Attr attr = writer.commit(options.applyTo(name), modifiedNs.getAsLong());
      committed = true;
      return attr;
    } finally {
      close(); // a failed commit may have an unknown outcome, so it cannot be repeated
    }
  }

  /** Bytes may be missing, even after OutOfMemoryError, so the file must not be committed. */
  private void fail(Throwable cause) {
    if (failure == null) {
      failure = cause;
    }
    close();
  }

  private void checkOpen() throws AshlarException {
    if (failure != null) {
      throw PutWriter.failedBefore(Names.describe(name), failure);
    }
    if (!open) {
      throw new AshlarException(
          ErrorCode.INVALID,
          Names.describe(name)
              + " is already "
              + (committed ? "committed" : "abandoned")
              + ": nothing can be added to it");
    }
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public void close() {
    if (open) {
      open = false;
      writer.close();
    }
  }
}
