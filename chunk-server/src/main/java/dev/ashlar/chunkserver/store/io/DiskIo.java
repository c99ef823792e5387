package dev.ashlar.chunkserver.store.io;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The directory of segment files. It is an interface so that tests can inject errors, torn writes
 * and lost writes. One thread modifies it; any thread may read files.
 */
public interface DiskIo extends AutoCloseable {
  /** Opens the segment files in a directory. */
  @FunctionalInterface
  interface Opener {
    DiskIo open(Path directory) throws IOException;
  }

  /** The names of all files in the directory. */
  List<String> list() throws IOException;

  /** Creates an empty file that must not exist. It is durable after {@link #syncDirectory}. */
  SegmentFile create(String name) throws IOException;

  SegmentFile open(String name) throws IOException;

  /** Removes a file; durable after {@link #syncDirectory}. */
  void delete(String name) throws IOException;

  void syncDirectory() throws IOException;

  /**
   * Does a short step of work that makes future files of this size faster to write. Returns false
   * if there is none.
   */
  default boolean prepareFiles(int bytes) throws IOException {
    return false;
  }

  /** Whether the device was taken for a hard disk; null while that is unknown. Any thread. */
  default @Nullable Boolean isHardDisk() {
    return null;
  }

  /** False if only deleting a whole file reliably frees space. */
  default boolean holesFreeSpace() {
    return true;
  }

  /** Bytes of the whole file system. */
  long totalBytes() throws IOException;

  /** Bytes that this process may still write. */
  long usableBytes() throws IOException;

  @Override
  void close() throws IOException;
}
