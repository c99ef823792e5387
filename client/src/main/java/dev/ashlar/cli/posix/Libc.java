package dev.ashlar.cli.posix;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_CHAR;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import dev.ashlar.protocol.FileNames;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Calls into the C library of 64-bit Linux. Each function is linked on first use, because linking
 * takes long enough to matter in a short command. Thread-safe.
 */
@SuppressWarnings("restricted")
public final class Libc {
  static final int SEEK_DATA = 3;
  static final int SEEK_HOLE = 4;
  static final int ENXIO = 6;

  private static final int O_NONBLOCK = 04000;
  private static final int O_CLOEXEC = 02000000;
  private static final int AT_FDCWD = -100;
  private static final int AT_SYMLINK_NOFOLLOW = 0x100;
  private static final long UTIME_OMIT = (1L << 30) - 2;
  private static final long TIOCGWINSZ = 0x5413;
  private static final int MAX_MESSAGE_BYTES = 1024;

  private static final MemoryLayout CALL_STATE = Linker.Option.captureStateLayout();
  private static final long ERRNO =
      CALL_STATE.byteOffset(MemoryLayout.PathElement.groupElement("errno"));
  private static final Map<String, MethodHandle> LINKED = new ConcurrentHashMap<>();

  private Libc() {}

  /** Creates a symbolic link without normalizing its target, as {@link Path} would. */
  public static void symlink(String target, Path link) throws IOException {
    MethodHandle symlink = link("symlink", FunctionDescriptor.of(JAVA_INT, ADDRESS, ADDRESS));
    check(
        link,
        call((arena, state) ->
            (int)
                symlink.invokeExact(
                    state, bytes(arena, target), bytes(arena, LocalPaths.text(link)))));
  }

  /** Sets a modification time, including one before 1970. Does not follow a symbolic link. */
  public static void setModified(Path file, Instant time) throws IOException {
    MethodHandle utimensat =
        link("utimensat", FunctionDescriptor.of(JAVA_INT, JAVA_INT, ADDRESS, ADDRESS, JAVA_INT));
    long[] accessAndModify = {0, UTIME_OMIT, time.getEpochSecond(), time.getNano()};
    check(
        file,
        call((arena, state) ->
            (int)
                utimensat.invokeExact(
                    state,
                    AT_FDCWD,
                    bytes(arena, LocalPaths.text(file)),
                    arena.allocateFrom(JAVA_LONG, accessAndModify),
                    AT_SYMLINK_NOFOLLOW)));
  }

  /** The width of the terminal behind a file descriptor, or 0 if unknown. */
  public static int terminalColumns(int fd) {
    MethodHandle ioctl =
        link(
            "ioctl",
            FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, ADDRESS),
            Linker.Option.firstVariadicArg(2));
    return (int)
        call((arena, state) -> {
          MemorySegment winsize = arena.allocate(JAVA_CHAR, 4); // rows, columns, pixel sizes
          int result = (int) ioctl.invokeExact(state, fd, TIOCGWINSZ, winsize);
          return result < 0 ? 0 : winsize.getAtIndex(JAVA_CHAR, 1);
        });
  }

  /** Opens a file for reading. Returns the descriptor, or -errno. */
  static int open(Path file) {
    MethodHandle open =
        link(
            "open",
            FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_INT),
            Linker.Option.firstVariadicArg(2));
    return (int)
        call((arena, state) ->
            (int)
                open.invokeExact(
                    state, bytes(arena, LocalPaths.text(file)), O_NONBLOCK | O_CLOEXEC));
  }

  /** Returns the new offset, or -errno. */
  static long lseek(int fd, long offset, int whence) {
    MethodHandle lseek =
        link("lseek", FunctionDescriptor.of(JAVA_LONG, JAVA_INT, JAVA_LONG, JAVA_INT));
    return call((_, state) -> (long) lseek.invokeExact(state, fd, offset, whence));
  }

  /** Closes a read-only descriptor, for which a failure has no consequence. */
  static void close(int fd) {
    MethodHandle close = link("close", FunctionDescriptor.of(JAVA_INT, JAVA_INT));
    var _ = call((_, state) -> (int) close.invokeExact(state, fd));
  }

  private static MemorySegment bytes(Arena arena, String path) {
    return arena.allocateFrom(ValueLayout.JAVA_BYTE, FileNames.toBytes(path + "\0"));
  }

  private static MethodHandle link(String name, FunctionDescriptor type, Linker.Option... options) {
    return LINKED.computeIfAbsent(
        name,
        _ -> {
          Linker.Option[] all = Arrays.copyOf(options, options.length + 1);
          all[options.length] = Linker.Option.captureCallState("errno");
          Linker linker = Linker.nativeLinker();
          return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), type, all);
        });
  }

  private interface Call {
    long invoke(Arena arena, MemorySegment state) throws Throwable;
  }

  /** Returns the result of the call, or -errno. */
  private static long call(Call call) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment state = arena.allocate(CALL_STATE);
      long result = call.invoke(arena, state);
      return result == -1 ? -state.get(JAVA_INT, ERRNO) : result;
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException("A native call threw a checked exception", e);
    }
  }

  private static void check(Path file, long result) throws FileSystemException {
    if (result < 0) {
      MethodHandle strerror = link("strerror", FunctionDescriptor.of(JAVA_LONG, JAVA_INT));
      long text = call((_, state) -> (long) strerror.invokeExact(state, (int) -result));
      throw new FileSystemException(
          file.toString(),
          null,
          MemorySegment.ofAddress(text).reinterpret(MAX_MESSAGE_BYTES).getString(0));
    }
  }
}
