package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.read.ReadableFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import java.nio.ByteBuffer;

/**
 * The leased file behind a handle. {@code AshlarFileSystem} documents the operations. Thread-safe.
 */
public interface WritableFile extends ReadableFile {
  int write(long offset, ByteBuffer source) throws AshlarException;

  int append(ByteBuffer source) throws AshlarException;

  Attr truncate(long size) throws AshlarException;

  void checkLease() throws AshlarException;

  /** This file as one that can be changed anywhere, or an error that names {@code feature}. */
  MutableFile mutable(String feature) throws AshlarException;
}
