package dev.ashlar.block.mapping;

import dev.ashlar.cli.FailedException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Excludes other processes and threads from the directory of a mapping or of a set. It is one byte
 * of a file beside them. A mapping's lock is taken before its set's.
 */
final class MappingLock implements AutoCloseable {

  private static final Duration TIMEOUT = Duration.ofMinutes(20);

  /** Never closed, because that would release the locks of all threads. */
  private static final Map<Path, FileChannel> FILES = new HashMap<>();

  private final FileLock lock;

  private MappingLock(FileLock lock) {
    this.lock = lock;
  }

  /** Polls, because the kernel takes the waits of unrelated threads for a deadlock. */
  static MappingLock of(Path directory) throws IOException {
    FileChannel file = open(Files.createDirectories(directory.resolveSibling("")).resolve("lock"));
    long position = directory.getFileName().toString().hashCode() & Integer.MAX_VALUE;
    Deadline deadline = new Deadline(RealWorld.INSTANCE, TIMEOUT);
    do {
      try {
        FileLock lock = file.tryLock(position, 1, false);
        if (lock != null) {
          return new MappingLock(lock);
        }
      } catch (OverlappingFileLockException e) {
        // Another thread has it.
      }
    } while (deadline.pause());
    throw new FailedException("Another process keeps " + directory + " locked; see 'lslocks'");
  }

  /**
   * Excludes only other commands, and so can be held while I/O waits for a reconnect. Taken first.
   */
  static MappingLock ofCommands(Path directory) throws IOException {
    return of(Path.of(directory + "-commands"));
  }

  private static synchronized FileChannel open(Path path) throws IOException {
    FileChannel file = FILES.get(path);
    if (file == null) {
      file = FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
      FILES.put(path, file);
    }
    return file;
  }

  @Override
  public void close() throws IOException {
    lock.release();
  }
}
