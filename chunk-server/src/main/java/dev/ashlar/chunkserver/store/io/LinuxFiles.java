package dev.ashlar.chunkserver.store.io;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.File;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.Locale;
import java.util.function.IntConsumer;

/**
 * Hole punching, preallocation, allocated size and page cache eviction for the files of a disk. On
 * systems other than Linux, the calls report that they are unsupported. Each call opens the file by
 * name, which costs a few microseconds.
 */
public final class LinuxFiles {
  private LinuxFiles() {}

  /**
   * Deallocates a range of a file without changing its size. Returns false if that is unsupported.
   *
   * @throws NoSpaceException if the file system has no space to record the hole
   */
  static boolean punch(Path file, long position, long length) throws IOException {
    Allocation result = fallocate(file, Libc.FALLOC_PUNCH_HOLE, position, length);
    if (result == Allocation.FULL) {
      throw new NoSpaceException("The file system of " + file + " is too full to punch a hole");
    }
    return result == Allocation.DONE;
  }

  /** The result of fallocate(2). */
  enum Allocation {
    DONE,
    FULL,
    UNABLE
  }

  /** Preallocates a range of a file without changing its size. */
  static Allocation reserve(Path file, long position, long length) throws IOException {
    return fallocate(file, 0, position, length);
  }

  private static Allocation fallocate(Path file, int mode, long position, long length)
      throws IOException {
    int flags = Libc.FALLOC_KEEP_SIZE | mode;
    int error = with(file, Libc.O_RDWR, fd -> Libc.fallocate(fd, flags, position, length));
    return switch (error) {
      case 0 -> Allocation.DONE;
      case Errno.ENOSPC, Errno.EDQUOT -> Allocation.FULL;
      case Errno.ENOSYS, Errno.EOPNOTSUPP -> Allocation.UNABLE;
      default ->
          throw new IOException(
              (mode == 0 ? "Cannot preallocate " : "Cannot deallocate ")
                  + length
                  + " bytes at "
                  + position
                  + " of "
                  + file
                  + ": errno "
                  + error);
    };
  }

  /** Releases the space preallocated beyond the end of a file, where supported. */
  static void releasePreallocation(Path file, long size) throws IOException {
    with(file, Libc.O_RDWR, fd -> Libc.truncate(fd, size));
  }

  /** The bytes allocated to a file, or {@code defaultValue} if the system does not report them. */
  public static long allocated(Path file, long defaultValue) throws IOException {
    long[] bytes = {defaultValue};
    with(file, Libc.O_RDONLY, fd -> bytes[0] = Libc.stat(fd).blocks() * 512);
    return bytes[0];
  }

  /** Evicts the clean pages of a range from the page cache, where supported. */
  public static void evictFromCache(Path file, long position, long length) throws IOException {
    with(file, Libc.O_RDONLY, fd -> Libc.evictFromCache(fd, position, length));
  }

  static void close(int descriptor) {
    try {
      Libc.close(descriptor);
    } catch (Errno e) {
      // No data is written through these descriptors.
    }
  }

  /**
   * Opens a file channel.
   *
   * @throws AshlarException RETRY as described at {@link #cannotOpen}
   */
  static FileChannel open(Path file, OpenOption... options) throws IOException {
    try {
      return FileChannel.open(file, options);
    } catch (IOException e) {
      throw cannotOpen(file, e);
    }
  }

  /**
   * Classifies a failure to open a file. Returns RETRY if the process or the machine is out of
   * descriptors or memory, which is not a disk fault, and otherwise the original exception. Java's
   * exception has no errno and may be localized, so this reopens the file to get one.
   */
  public static IOException cannotOpen(Path file, IOException original) {
    if (original instanceof NoSuchFileException || original instanceof AshlarException) {
      return original;
    }
    try {
      with(file, Libc.O_RDONLY, _ -> {});
    } catch (AshlarException e) {
      e.addSuppressed(original);
      return e;
    } catch (IOException e) {
      return original;
    }
    // The second open may have succeeded only because a descriptor was freed meanwhile.
    return String.valueOf(original.getMessage()).contains("Too many open files")
        ? outOfDescriptors(file)
        : original;
  }

  /**
   * Whether a write failed because the file system is full. Java's exception has no errno and may
   * be localized, so the free space is checked too.
   */
  public static boolean isOutOfSpace(Path directory, IOException e) {
    String text = String.valueOf(e.getMessage()).toLowerCase(Locale.ROOT);
    File file = directory.toFile();
    return text.contains("no space left")
        || text.contains("quota exceeded")
        || (file.getTotalSpace() > 0 && file.getUsableSpace() < 1 << 20 && file.canWrite());
  }

  private static AshlarException outOfDescriptors(Path file) {
    return new AshlarException(
        ErrorCode.RETRY,
        "Cannot open "
            + file
            + ": too many open files, or no memory. Try again, and raise the limit of open files");
  }

  /** Runs calls on an open file, and returns 0 or the errno of the one that failed. */
  private static int with(Path file, int mode, IntConsumer calls) throws IOException {
    int fd = openDescriptor(file, mode);
    if (fd < 0) {
      return Errno.ENOSYS;
    }
    try {
      calls.accept(fd);
      return 0;
    } catch (Errno e) {
      return e.number();
    } finally {
      close(fd);
    }
  }

  /** Returns -1 on other systems than Linux. */
  static int openDescriptor(Path file, int mode) throws IOException {
    try {
      return Libc.open(file, mode, 0);
    } catch (Errno e) {
      return switch (e.number()) {
        case Errno.ENOSYS -> -1;
        case Errno.EMFILE, Errno.ENFILE, Errno.ENOMEM -> throw outOfDescriptors(file);
        default -> throw new IOException("Cannot open " + file + ": errno " + e.number(), e);
      };
    }
  }
}
