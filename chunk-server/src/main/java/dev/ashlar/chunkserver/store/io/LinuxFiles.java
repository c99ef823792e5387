package dev.ashlar.chunkserver.store.io;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemoryLayout.PathElement;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.StructLayout;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.Locale;
import java.util.NoSuchElementException;
import java.util.Optional;

/**
 * Linux file system calls that Java lacks: hole punching, preallocation, allocated size, page cache
 * eviction and non-blocking reads. The constants are those of 64-bit Linux; on other systems the
 * calls report that they are unsupported. Most calls open the file by name, which costs a few
 * microseconds.
 */
public final class LinuxFiles {
  private static final int O_RDONLY = 0;
  private static final int O_RDWR = 2;
  private static final int O_CLOEXEC = 02000000;
  private static final int FALLOC_KEEP_SIZE = 1;
  private static final int FALLOC_KEEP_SIZE_AND_PUNCH_HOLE = 1 | 2;
  private static final int POSIX_FADV_DONTNEED = 4;
  public static final int EPERM = 1;
  public static final int EAGAIN = 11;
  public static final int ENOMEM = 12;
  public static final int EACCES = 13;
  public static final int ENODEV = 19;
  public static final int ENFILE = 23;
  public static final int EMFILE = 24;
  public static final int ENOSPC = 28;
  public static final int ENOLCK = 37;
  private static final int ENOSYS = 38;
  private static final int EOPNOTSUPP = 95;
  public static final int EDQUOT = 122;

  /**
   * struct statx is the same on all machines: 256 bytes, with the number of 512-byte units on disk
   * at 48.
   */
  private static final int STATX_BYTES = 256;

  private static final int STATX_BLOCKS_AT = 48;
  private static final int STATX_BLOCKS = 0x400;
  private static final int AT_EMPTY_PATH = 0x1000;

  private static final StructLayout STATE = Linker.Option.captureStateLayout();
  private static final VarHandle ERRNO = STATE.varHandle(PathElement.groupElement("errno"));
  private static final Optional<Calls> CALLS = Calls.find();

  private record Calls(
      MethodHandle open,
      MethodHandle close,
      MethodHandle fallocate,
      MethodHandle ftruncate,
      MethodHandle fadvise,
      MethodHandle statx) {
    static Optional<Calls> find() {
      if (!System.getProperty("os.name").toLowerCase(Locale.ROOT).contains("linux")) {
        return Optional.empty();
      }
      try {
        return Optional.of(
            new Calls(
                call("open", ValueLayout.ADDRESS, ValueLayout.JAVA_INT),
                call("close", ValueLayout.JAVA_INT),
                call(
                    "fallocate",
                    ValueLayout.JAVA_INT,
                    ValueLayout.JAVA_INT,
                    ValueLayout.JAVA_LONG,
                    ValueLayout.JAVA_LONG),
                call("ftruncate", ValueLayout.JAVA_INT, ValueLayout.JAVA_LONG),
                call(
                    "posix_fadvise",
                    ValueLayout.JAVA_INT,
                    ValueLayout.JAVA_LONG,
                    ValueLayout.JAVA_LONG,
                    ValueLayout.JAVA_INT),
                call(
                    "statx",
                    ValueLayout.JAVA_INT,
                    ValueLayout.ADDRESS,
                    ValueLayout.JAVA_INT,
                    ValueLayout.JAVA_INT,
                    ValueLayout.ADDRESS)));
      } catch (NoSuchElementException e) {
        return Optional.empty();
      }
    }

    @SuppressWarnings("restricted")
    private static MethodHandle call(String name, MemoryLayout... arguments) {
      MemorySegment at = Linker.nativeLinker().defaultLookup().findOrThrow(name);
      return Linker.nativeLinker()
          .downcallHandle(
              at,
              FunctionDescriptor.of(ValueLayout.JAVA_INT, arguments),
              Linker.Option.captureCallState("errno"));
    }
  }

  /** An operation on an open file that returns 0 or an errno. */
  @FunctionalInterface
  private interface Action {
    int on(Calls calls, int fd, MemorySegment state) throws Throwable;
  }

  private LinuxFiles() {}

  /**
   * Deallocates a range of a file without changing its size. Returns false if that is unsupported.
   *
   * @throws NoSpaceException if the file system has no space to record the hole
   */
  static boolean punch(Path file, long position, long length) throws IOException {
    int error =
        with(
            file,
            (calls, fd, state) -> {
              int done =
                  (int)
                      calls
                          .fallocate()
                          .invokeExact(
                              state, fd, FALLOC_KEEP_SIZE_AND_PUNCH_HOLE, position, length);
              return done == 0 ? 0 : (int) ERRNO.get(state, 0L);
            });
    if (error == ENOSYS || error == EOPNOTSUPP) {
      return false;
    }
    if (error == ENOSPC || error == EDQUOT) {
      throw new NoSpaceException("The file system of " + file + " is too full to punch a hole");
    }
    if (error != 0) {
      throw new IOException(
          "Cannot deallocate "
              + length
              + " bytes at "
              + position
              + " of "
              + file
              + ": errno "
              + error);
    }
    return true;
  }

  /** The result of a preallocation. */
  enum Reserved {
    DONE,
    FULL,
    UNABLE
  }

  /** Preallocates a range of a file without changing its size. */
  static Reserved reserve(Path file, long position, long length) throws IOException {
    int error =
        with(
            file,
            (calls, fd, state) -> {
              int done =
                  (int)
                      calls.fallocate().invokeExact(state, fd, FALLOC_KEEP_SIZE, position, length);
              return done == 0 ? 0 : (int) ERRNO.get(state, 0L);
            });
    return switch (error) {
      case 0 -> Reserved.DONE;
      case ENOSPC, EDQUOT -> Reserved.FULL;
      case ENOSYS, EOPNOTSUPP -> Reserved.UNABLE;
      default ->
          throw new IOException(
              "Cannot preallocate "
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
    with(file, (calls, fd, state) -> (int) calls.ftruncate().invokeExact(state, fd, size));
  }

  /** The bytes allocated to a file, or {@code defaultValue} if the system does not report them. */
  public static long allocated(Path file, long defaultValue) throws IOException {
    long[] bytes = {defaultValue};
    with(
        file,
        (calls, fd, state) -> {
          try (Arena arena = Arena.ofConfined()) {
            MemorySegment out = arena.allocate(STATX_BYTES, 8);
            int done =
                (int)
                    calls
                        .statx()
                        .invokeExact(
                            state, fd, arena.allocateFrom(""), AT_EMPTY_PATH, STATX_BLOCKS, out);
            if (done == 0) {
              bytes[0] = out.get(ValueLayout.JAVA_LONG, STATX_BLOCKS_AT) * 512;
            }
            return 0;
          }
        });
    return bytes[0];
  }

  /** Evicts the clean pages of a range from the page cache, where supported. */
  static void evictFromCache(Path file, long position, long length) throws IOException {
    with(
        file,
        O_RDONLY,
        (calls, fd, state) ->
            (int) calls.fadvise().invokeExact(state, fd, position, length, POSIX_FADV_DONTNEED));
  }

  /** Linked on first use, to keep the cost out of server startup. */
  private static final class CachedRead {
    private static final int RWF_NOWAIT = 8;

    private static final FunctionDescriptor TYPE =
        FunctionDescriptor.of(
            ValueLayout.JAVA_LONG,
            ValueLayout.JAVA_INT,
            ValueLayout.JAVA_LONG,
            ValueLayout.JAVA_INT,
            ValueLayout.JAVA_LONG,
            ValueLayout.JAVA_INT);

    /**
     * ssize_t preadv2(int, const struct iovec *, int, off_t, int), or a stub that reads nothing if
     * libc lacks it.
     */
    @SuppressWarnings("restricted")
    private static final MethodHandle CALL =
        Linker.nativeLinker()
            .defaultLookup()
            .find("preadv2")
            .map(at -> Linker.nativeLinker().downcallHandle(at, TYPE))
            .orElseGet(() -> MethodHandles.empty(TYPE.toMethodType()));
  }

  /**
   * Opens a descriptor for {@link #readCached}, to be closed with {@link #close}. Returns -1 if
   * such reads are unsupported.
   */
  static int openForCachedReads(Path file) throws IOException {
    if (CALLS.isEmpty()) {
      return -1;
    }
    try (Arena arena = Arena.ofConfined()) {
      return open(CALLS.get(), file, O_RDONLY, arena, arena.allocate(STATE));
    } catch (IOException | RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw failed(file, e);
    }
  }

  static void close(int descriptor) {
    try (Arena arena = Arena.ofConfined()) {
      int ignored =
          (int) CALLS.orElseThrow().close().invokeExact(arena.allocate(STATE), descriptor);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException("close cannot be called", e);
    }
  }

  /**
   * Reads cached bytes into the rest of a direct buffer, without moving its position.
   *
   * @param vector scratch space for the iovec: 16 direct bytes in native order
   * @return the bytes read, fewer than requested if not all were cached; -1 if none were
   */
  static long readCached(int descriptor, ByteBuffer vector, ByteBuffer into, long position) {
    vector.putLong(0, MemorySegment.ofBuffer(into).address()).putLong(8, into.remaining());
    try {
      return (long)
          CachedRead.CALL.invokeExact(
              descriptor,
              MemorySegment.ofBuffer(vector).address(),
              1,
              position,
              CachedRead.RWF_NOWAIT);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException("preadv2 cannot be called", e);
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
      int ignored = with(file, O_RDONLY, (calls, fd, state) -> 0);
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

  private static AshlarException outOfDescriptors(Path file) {
    return new AshlarException(
        ErrorCode.RETRY,
        "Cannot open "
            + file
            + ": too many open files, or no memory. Try again, and raise the limit of open files");
  }

  private static int with(Path file, Action action) throws IOException {
    return with(file, O_RDWR, action);
  }

  private static int with(Path file, int mode, Action action) throws IOException {
    if (CALLS.isEmpty()) {
      return ENOSYS;
    }
    Calls calls = CALLS.get();
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment state = arena.allocate(STATE);
      int fd = open(calls, file, mode, arena, state);
      try {
        return action.on(calls, fd, state);
      } finally {
        int ignored = (int) calls.close().invokeExact(state, fd);
      }
    } catch (IOException | RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw failed(file, e);
    }
  }

  private static int open(Calls calls, Path file, int mode, Arena arena, MemorySegment state)
      throws Throwable {
    int fd =
        (int)
            calls.open().invokeExact(state, arena.allocateFrom(file.toString()), mode | O_CLOEXEC);
    if (fd < 0) {
      int error = (int) ERRNO.get(state, 0L);
      throw error == EMFILE || error == ENFILE || error == ENOMEM
          ? outOfDescriptors(file)
          : new IOException("Cannot open " + file + ": errno " + error);
    }
    return fd;
  }

  private static IOException failed(Path file, Throwable e) {
    return new IOException("A system call on " + file + " failed", e);
  }
}
