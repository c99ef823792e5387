package dev.ashlar.client.nio.access;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.file.Path;

/**
 * The connection and the path handling of a file system of the provider, for operations that {@code
 * java.nio.file} lacks. All paths must belong to that file system.
 */
public interface ProviderAccess {
  /** A name in a directory. It need not exist. */
  record Entry(long parent, String name) {}

  AshlarFileSystem client();

  PosixFileSystem posix();

  /** Runs a short operation in its turn, regardless of interrupts, and translates its error. */
  <T> T call(Path path, Calls.Call<T, IOException> call) throws IOException;

  /** The JDK's exception for an error of the cluster. */
  IOException translate(Path path, AshlarException cause);

  /** Includes the writes that this client has buffered. */
  Attr attr(Path path, boolean follow) throws IOException;

  /** The inode of a path, which must lead to a directory. */
  long directory(Path path) throws IOException;

  /** The entry to remove or replace. Fails if that would harm a volume. */
  Entry changeableEntry(Path path) throws IOException;

  /** Gives a new copy what {@code COPY_ATTRIBUTES} would have given it. */
  void copyAttributes(Path source, Attr attr, Path target) throws IOException;
}
