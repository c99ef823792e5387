package dev.ashlar.linux;

import static dev.ashlar.linux.NativeCalls.callInt;
import static dev.ashlar.linux.NativeCalls.callLong;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.function.ToLongFunction;

/**
 * The functions of the C library that the JDK does not expose, with the constants of 64-bit Linux.
 * Each throws {@link Errno}, which is ENOSYS on other systems. A path that need not be UTF-8 is
 * given as bytes.
 */
public final class Libc {
  public static final int O_RDONLY = 0;
  public static final int O_RDWR = 2;
  public static final int O_CREAT = 0100;
  public static final int O_EXCL = 0200;
  public static final int O_NONBLOCK = 04000;
  public static final int O_CLOEXEC = 02000000;
  public static final int O_PATH = 010000000;
  public static final int FALLOC_KEEP_SIZE = 1;
  public static final int FALLOC_PUNCH_HOLE = 2;
  public static final int FALLOC_ZERO_RANGE = 16;
  public static final int MNT_FORCE = 1;
  public static final int MNT_DETACH = 2;
  public static final int SEEK_DATA = 3;
  public static final int SEEK_HOLE = 4;
  public static final int MADV_DONTNEED = 4;
  public static final int MADV_HUGEPAGE = 14;

  private static final int AT_FDCWD = -100;
  private static final int AT_SYMLINK_NOFOLLOW = 0x100;
  private static final int AT_EMPTY_PATH = 0x1000;
  private static final int STATX_BASIC_STATS = 0x7ff;
  private static final int STATX_BYTES = 256;
  private static final int POSIX_FADV_DONTNEED = 4;
  private static final int PROT_READ_WRITE = 1 | 2;
  private static final int MAP_PRIVATE_ANONYMOUS = 2 | 0x20;
  private static final short POLLRDHUP = 0x2000;
  private static final long TIOCGWINSZ = 0x5413;
  private static final int PR_SET_IO_FLUSHER = 57;
  private static final int MAX_MESSAGE_BYTES = 1024;

  private Libc() {}

  /**
   * Marks this thread as a server of block I/O, so that its allocations never wait for such I/O.
   * The threads and processes that it starts inherit the mark. Needs CAP_SYS_RESOURCE.
   */
  public static void setIoFlusher() {
    callInt("prctl", PR_SET_IO_FLUSHER, 1);
  }

  public static boolean isRoot() {
    return callInt("geteuid") == 0;
  }

  /** Opens a file with close-on-exec. The caller closes the descriptor. */
  public static int open(Path path, int flags, int mode) {
    return callInt("open", path, flags | O_CLOEXEC, mode);
  }

  public static int open(byte[] path, int flags) {
    return callInt("open", path, flags | O_CLOEXEC, 0);
  }

  public static void close(int fd) {
    callInt("close", fd);
  }

  public static long read(int fd, MemorySegment into) {
    return callLong("read", fd, into, into.byteSize());
  }

  public static long write(int fd, MemorySegment from) {
    return callLong("write", fd, from, from.byteSize());
  }

  /** Reads up to the end of the file or of {@code into}. */
  public static int pread(int fd, MemorySegment into, long offset) {
    int done = 0;
    while (done < into.byteSize()) {
      long count = callLong("pread", fd, into.asSlice(done), into.byteSize() - done, offset + done);
      if (count == 0) {
        break;
      }
      done += (int) count;
    }
    return done;
  }

  /** Writes the whole segment, continuing after short writes. */
  public static void pwrite(int fd, MemorySegment from, long offset) {
    for (long done = 0; done < from.byteSize(); ) {
      done += callLong("pwrite", fd, from.asSlice(done), from.byteSize() - done, offset + done);
    }
  }

  public static long lseek(int fd, long offset, int whence) {
    return callLong("lseek", fd, offset, whence);
  }

  public static void truncate(int fd, long size) {
    callInt("ftruncate", fd, size);
  }

  public static void fallocate(int fd, int mode, long offset, long length) {
    callInt("fallocate", fd, mode, offset, length);
  }

  /** Advises the kernel to drop the clean pages of a range from the page cache. */
  public static void evictFromCache(int fd, long offset, long length) {
    callInt("posix_fadvise", fd, offset, length, POSIX_FADV_DONTNEED);
  }

  public static int ioctl(int fd, long request, MemorySegment argument) {
    return callInt("ioctl", fd, request, argument);
  }

  /** The width of the terminal behind a descriptor: 0 if it is unknown, -1 for no terminal. */
  public static int terminalColumns(int fd) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment winsize = arena.allocate(JAVA_SHORT, 4); // rows, columns, pixel sizes
      ioctl(fd, TIOCGWINSZ, winsize);
      return Short.toUnsignedInt(winsize.getAtIndex(JAVA_SHORT, 1));
    } catch (Errno e) {
      return -1;
    }
  }

  public static void mkdir(Path path, int mode) {
    callInt("mkdir", path, mode);
  }

  public static void chmod(Path path, int mode) {
    callInt("chmod", path, mode);
  }

  /** An id of -1 stays unchanged. Does not follow a symbolic link. */
  public static void chown(Path path, int uid, int gid) {
    callInt("lchown", path, uid, gid);
  }

  public static void rmdir(Path path) {
    callInt("rmdir", path);
  }

  public static void unlink(Path path) {
    callInt("unlink", path);
  }

  public static void rename(Path from, Path to) {
    callInt("rename", from, to);
  }

  public static void symlink(byte[] target, byte[] link) {
    callInt("symlink", target, link);
  }

  /**
   * Sets the access and modification times. Does not follow a symbolic link.
   *
   * @param times four values: seconds and nanoseconds of each, as in utimensat(2)
   */
  public static void times(byte[] path, long... times) {
    try (Arena arena = Arena.ofConfined()) {
      callInt(
          "utimensat", AT_FDCWD, path, arena.allocateFrom(JAVA_LONG, times), AT_SYMLINK_NOFOLLOW);
    }
  }

  public static FileStat stat(Path path) {
    return statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW);
  }

  public static FileStat stat(int fd) {
    return statx(fd, Path.of(""), AT_EMPTY_PATH);
  }

  private static FileStat statx(int fd, Path path, int flags) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment out = arena.allocate(STATX_BYTES, 8);
      callInt("statx", fd, path, flags, STATX_BASIC_STATS, out);
      return FileStat.decode(out);
    }
  }

  /** Asks for an extended attribute, and ignores its value. */
  public static void probeXattr(Path path, String name) {
    callLong("getxattr", path, name, MemorySegment.NULL, 0);
  }

  public static void removeXattr(Path path, String name) {
    callInt("removexattr", path, name);
  }

  public static void removeXattr(byte[] path, byte[] name) {
    callInt("lremovexattr", path, name);
  }

  /** The names of the extended attributes, each followed by a zero byte. */
  public static byte[] listXattrs(byte[] path) {
    return fetch(into -> callLong("llistxattr", path, into, into.byteSize()));
  }

  public static byte[] getXattr(byte[] path, byte[] name) {
    return fetch(into -> callLong("lgetxattr", path, name, into, into.byteSize()));
  }

  /** Asks for the size first. Fails with ERANGE if the result has grown since. */
  private static byte[] fetch(ToLongFunction<MemorySegment> call) {
    long size = call.applyAsLong(MemorySegment.NULL);
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment into = arena.allocate(size);
      return into.asSlice(0, size == 0 ? 0 : call.applyAsLong(into)).toArray(JAVA_BYTE);
    }
  }

  public static void setXattr(byte[] path, byte[] name, byte[] value) {
    callInt("lsetxattr", path, name, value, value.length, 0);
  }

  public static void mount(String source, Path target, String type, long flags, String options) {
    callInt("mount", source, target, type, flags, options);
  }

  public static void unmount(Path target, int flags) {
    callInt("umount2", target, flags);
  }

  /** Flushes a whole file system with syncfs(2). */
  public static void sync(Path mountPoint) {
    int fd = open(mountPoint, O_RDONLY, 0);
    try {
      callInt("syncfs", fd);
    } finally {
      close(fd);
    }
  }

  /** Opens a close-on-exec socket. The caller closes the descriptor. */
  public static int socket(int domain, int type, int protocol) {
    return callInt("socket", domain, type | O_CLOEXEC, protocol);
  }

  /** Stores the descriptors of two connected sockets, which child processes inherit. */
  public static void socketPair(int domain, int type, MemorySegment descriptors) {
    callInt("socketpair", domain, type, 0, descriptors);
  }

  public static long receiveMessage(int socket, MemorySegment msghdr, int flags) {
    return callLong("recvmsg", socket, msghdr, flags);
  }

  /** Waits, without reading, until either side has shut a socket down. */
  public static void awaitHangUp(int fd) {
    var _ = poll(fd, POLLRDHUP, -1);
  }

  /** Whether a descriptor is in an error state, as /dev/fuse is once its mount has ended. */
  public static boolean hasFailed(int fd) {
    return poll(fd, (short) 0, 0);
  }

  private static boolean poll(int fd, short events, int timeoutMs) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment pollfd = arena.allocate(8, 4);
      pollfd.set(JAVA_INT, 0, fd);
      pollfd.set(JAVA_SHORT, 4, events);
      while (true) {
        try {
          return callInt("poll", pollfd, 1, timeoutMs) > 0;
        } catch (Errno e) {
          if (e.number() != Errno.EINTR) {
            throw e;
          }
        }
      }
    }
  }

  /** Starts a program of the PATH that inherits all open descriptors, and returns its pid. */
  public static int spawn(String[] command, String... environment) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment pid = arena.allocate(JAVA_INT);
      int error =
          callInt(
              "posix_spawnp",
              pid,
              command[0],
              0,
              0,
              strings(arena, command),
              strings(arena, environment));
      if (error != 0) {
        throw new Errno(error, "start " + command[0]);
      }
      return pid.get(JAVA_INT, 0);
    }
  }

  private static MemorySegment strings(Arena arena, String[] values) {
    MemorySegment array = arena.allocate(JAVA_LONG, values.length + 1L);
    for (int i = 0; i < values.length; i++) {
      array.setAtIndex(JAVA_LONG, i, arena.allocateFrom(values[i]).address());
    }
    return array;
  }

  public static void awaitExit(int pid) {
    callInt("waitpid", pid, MemorySegment.NULL, 0);
  }

  /** Maps private, zeroed memory and returns its address. */
  public static long mapAnonymous(long bytes) {
    return callLong("mmap", 0, bytes, PROT_READ_WRITE, MAP_PRIVATE_ANONYMOUS, -1, 0);
  }

  public static void madvise(long address, long bytes, int advice) {
    callInt("madvise", address, bytes, advice);
  }

  /** The system's message for an error. */
  @SuppressWarnings("restricted")
  public static String describe(Errno error) {
    return MemorySegment.ofAddress(callLong("strerror", error.number()))
        .reinterpret(MAX_MESSAGE_BYTES)
        .getString(0);
  }
}
