package dev.ashlar.mount.linux;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/** Bindings for the C library calls that the JDK does not expose. Each throws {@link Errno}. */
@SuppressWarnings("restricted") // every JVM of this program may call native code
public final class Libc {
  public static final int O_RDWR = 2;
  public static final int O_CREAT = 0100;
  public static final int O_EXCL = 0200;
  public static final int O_CLOEXEC = 02000000;
  public static final int FALLOC_KEEP_SIZE = 1;
  public static final int FALLOC_PUNCH_HOLE = 2;
  public static final int FALLOC_ZERO_RANGE = 16;
  public static final int MNT_FORCE = 1;
  public static final int MNT_DETACH = 2;
  private static final int AT_FDCWD = -100;
  private static final int AT_SYMLINK_NOFOLLOW = 0x100;
  private static final int AT_EMPTY_PATH = 0x1000;
  private static final int STATX_BASIC_STATS = 0x7ff;

  private static final Linker LINKER = Linker.nativeLinker();
  private static final ThreadLocal<MemorySegment> ERRNO =
      ThreadLocal.withInitial(() -> Arena.ofAuto().allocate(16, 8));

  private static final MethodHandle OPEN =
      LINKER.downcallHandle(
          LINKER.defaultLookup().find("open").orElseThrow(),
          FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_INT, JAVA_INT),
          Linker.Option.captureCallState("errno"),
          Linker.Option.firstVariadicArg(2));
  private static final MethodHandle CLOSE = downcall("close", false, JAVA_INT);
  private static final MethodHandle READ = downcall("read", true, JAVA_INT, ADDRESS, JAVA_LONG);
  private static final MethodHandle WRITE = downcall("write", true, JAVA_INT, ADDRESS, JAVA_LONG);
  private static final MethodHandle PREAD =
      downcall("pread", true, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_LONG);
  private static final MethodHandle PWRITE =
      downcall("pwrite", true, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_LONG);
  private static final MethodHandle SYNCFS = downcall("syncfs", false, JAVA_INT);
  private static final MethodHandle FTRUNCATE = downcall("ftruncate", false, JAVA_INT, JAVA_LONG);
  private static final MethodHandle FALLOCATE =
      downcall("fallocate", false, JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG);
  private static final MethodHandle MKDIR = downcall("mkdir", false, ADDRESS, JAVA_INT);
  private static final MethodHandle CHMOD = downcall("chmod", false, ADDRESS, JAVA_INT);
  private static final MethodHandle CHOWN = downcall("lchown", false, ADDRESS, JAVA_INT, JAVA_INT);
  private static final MethodHandle RMDIR = downcall("rmdir", false, ADDRESS);
  private static final MethodHandle UNLINK = downcall("unlink", false, ADDRESS);
  private static final MethodHandle RENAME = downcall("rename", false, ADDRESS, ADDRESS);
  private static final MethodHandle UTIMENSAT =
      downcall("utimensat", false, JAVA_INT, ADDRESS, ADDRESS, JAVA_INT);
  private static final MethodHandle STATX =
      downcall("statx", false, JAVA_INT, ADDRESS, JAVA_INT, JAVA_INT, ADDRESS);
  private static final MethodHandle MOUNT =
      downcall("mount", false, ADDRESS, ADDRESS, ADDRESS, JAVA_LONG, ADDRESS);
  private static final MethodHandle UMOUNT = downcall("umount2", false, ADDRESS, JAVA_INT);
  private static final MethodHandle GETXATTR =
      downcall("getxattr", true, ADDRESS, ADDRESS, ADDRESS, JAVA_LONG);
  private static final MethodHandle GETEUID = downcall("geteuid", false);

  private Libc() {}

  public static boolean isRoot() {
    return call("geteuid", errno -> Integer.toUnsignedLong((int) GETEUID.invokeExact(errno))) == 0;
  }

  static MethodHandle downcall(
      String name, boolean wide, java.lang.foreign.MemoryLayout... arguments) {
    return LINKER.downcallHandle(
        LINKER.defaultLookup().find(name).orElseThrow(),
        FunctionDescriptor.of(wide ? JAVA_LONG : JAVA_INT, arguments),
        Linker.Option.captureCallState("errno"));
  }

  interface Call {
    long run(MemorySegment errno) throws Throwable;
  }

  static long call(String function, Call call) {
    MemorySegment errno = ERRNO.get();
    long result;
    try {
      result = call.run(errno);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException("Cannot call " + function, e);
    }
    if (result < 0) {
      throw new Errno(errno.get(JAVA_INT, 0), function);
    }
    return result;
  }

  private interface PathCall {
    long run(MemorySegment errno, MemorySegment path) throws Throwable;
  }

  private static void call(String function, Path path, PathCall call) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment text = text(arena, path.toString());
      call(function, errno -> call.run(errno, text));
    }
  }

  private static MemorySegment text(Arena arena, String text) {
    return arena.allocateFrom(text, StandardCharsets.UTF_8);
  }

  /** Opens a file with close-on-exec. The caller closes the descriptor. */
  public static int open(Path path, int flags, int mode) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment text = text(arena, path.toString());
      return (int)
          call(
              "open " + path,
              errno -> (int) OPEN.invokeExact(errno, text, flags | O_CLOEXEC, mode));
    }
  }

  public static void close(int fd) {
    call("close", errno -> (int) CLOSE.invokeExact(errno, fd));
  }

  public static long read(int fd, MemorySegment into) {
    return call("read", errno -> (long) READ.invokeExact(errno, fd, into, into.byteSize()));
  }

  public static long write(int fd, MemorySegment from) {
    return call("write", errno -> (long) WRITE.invokeExact(errno, fd, from, from.byteSize()));
  }

  /** Reads up to the end of the file or of {@code into}. */
  public static int pread(int fd, MemorySegment into, long offset) {
    int done = 0;
    while (done < into.byteSize()) {
      MemorySegment rest = into.asSlice(done);
      long at = offset + done;
      long count =
          call("pread", errno -> (long) PREAD.invokeExact(errno, fd, rest, rest.byteSize(), at));
      if (count == 0) {
        break;
      }
      done += (int) count;
    }
    return done;
  }

  /** Writes the whole segment, continuing after short writes. */
  public static void pwrite(int fd, MemorySegment from, long offset) {
    int done = 0;
    while (done < from.byteSize()) {
      MemorySegment rest = from.asSlice(done);
      long at = offset + done;
      done +=
          (int)
              call(
                  "pwrite",
                  errno -> (long) PWRITE.invokeExact(errno, fd, rest, rest.byteSize(), at));
    }
  }

  public static void truncate(int fd, long size) {
    call("ftruncate", errno -> (int) FTRUNCATE.invokeExact(errno, fd, size));
  }

  public static void fallocate(int fd, int mode, long offset, long length) {
    call("fallocate", errno -> (int) FALLOCATE.invokeExact(errno, fd, mode, offset, length));
  }

  public static void mkdir(Path path, int mode) {
    call("mkdir " + path, path, (errno, p) -> (int) MKDIR.invokeExact(errno, p, mode));
  }

  public static void chmod(Path path, int mode) {
    call("chmod " + path, path, (errno, p) -> (int) CHMOD.invokeExact(errno, p, mode));
  }

  /**
   * @param uid -1 to leave it unchanged
   * @param gid -1 to leave it unchanged
   */
  public static void chown(Path path, int uid, int gid) {
    call("chown " + path, path, (errno, p) -> (int) CHOWN.invokeExact(errno, p, uid, gid));
  }

  public static void rmdir(Path path) {
    call("rmdir " + path, path, (errno, p) -> (int) RMDIR.invokeExact(errno, p));
  }

  public static void unlink(Path path) {
    call("unlink " + path, path, (errno, p) -> (int) UNLINK.invokeExact(errno, p));
  }

  public static void rename(Path from, Path to) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment a = text(arena, from.toString());
      MemorySegment b = text(arena, to.toString());
      call("rename " + from, errno -> (int) RENAME.invokeExact(errno, a, b));
    }
  }

  /**
   * Sets access and modification times.
   *
   * @param times four values: seconds and nanoseconds of each, as in utimensat(2)
   */
  public static void times(Path path, long... times) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment spec = arena.allocateFrom(JAVA_LONG, times);
      call(
          "utimensat " + path,
          path,
          (errno, p) -> (int) UTIMENSAT.invokeExact(errno, AT_FDCWD, p, spec, AT_SYMLINK_NOFOLLOW));
    }
  }

  public static FileStat stat(Path path) {
    return stat(AT_FDCWD, path.toString(), AT_SYMLINK_NOFOLLOW);
  }

  public static FileStat stat(int fd) {
    return stat(fd, "", AT_EMPTY_PATH);
  }

  private static FileStat stat(int fd, String path, int flags) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment text = text(arena, path);
      MemorySegment out = arena.allocate(256, 8);
      call(
          "stat " + path,
          errno -> (int) STATX.invokeExact(errno, fd, text, flags, STATX_BASIC_STATS, out));
      return FileStat.decode(out);
    }
  }

  public static void mount(String source, Path target, String type, long flags, String options) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment s = text(arena, source);
      MemorySegment t = text(arena, type);
      MemorySegment o = text(arena, options);
      call(
          "mount on " + target,
          target,
          (errno, p) -> (int) MOUNT.invokeExact(errno, s, p, t, flags, o));
    }
  }

  /** Flushes a whole file system with syncfs(2). */
  public static void sync(Path mountPoint) {
    int fd = open(mountPoint, 0, 0); // a directory can only be opened for reading
    try {
      call("syncfs " + mountPoint, errno -> (int) SYNCFS.invokeExact(errno, fd));
    } finally {
      close(fd);
    }
  }

  public static void unmount(Path target, int flags) {
    call("umount " + target, target, (errno, p) -> (int) UMOUNT.invokeExact(errno, p, flags));
  }

  /** Asks for an extended attribute, and ignores its value. */
  public static void probeXattr(Path path, String name) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment text = text(arena, name);
      call(
          "getxattr",
          path,
          (errno, file) -> (long) GETXATTR.invokeExact(errno, file, text, MemorySegment.NULL, 0L));
    }
  }
}
