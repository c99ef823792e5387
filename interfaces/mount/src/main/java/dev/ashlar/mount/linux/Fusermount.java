package dev.ashlar.mount.linux;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.Programs;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.List;

/** Mounts without privileges, through the setuid program fusermount3. */
final class Fusermount {
  private static final String PROGRAM = "fusermount3";
  private static final String MISSING =
      "Users other than root need fusermount3: install the package fuse3";
  private static final int AF_UNIX = 1;
  private static final int SOCK_STREAM = 1;
  private static final int MSG_CMSG_CLOEXEC = 0x40000000;

  private Fusermount() {}

  /** Returns the open /dev/fuse. ProcessBuilder cannot pass the socket on which it arrives. */
  static int mount(Path target, MountOptions options) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment pair = arena.allocate(JAVA_INT, 2);
      Libc.socketPair(AF_UNIX, SOCK_STREAM, pair);
      int parentSocket = pair.getAtIndex(JAVA_INT, 0);
      try {
        int pid =
            spawn(
                pair.getAtIndex(JAVA_INT, 1),
                PROGRAM,
                "-o",
                options.forFusermount(),
                "--",
                target.toString());
        int fd = receiveDescriptor(arena, parentSocket);
        Libc.awaitExit(pid);
        if (fd < 0) {
          throw new IOException(
              PROGRAM + " refused to mount " + target + "; see its message above");
        }
        return fd;
      } finally {
        Libc.close(parentSocket);
      }
    }
  }

  private static int spawn(int socket, String... command) throws IOException {
    try {
      return Libc.spawn(command, "_FUSE_COMMFD=" + socket);
    } catch (Errno e) {
      throw new IOException(MISSING, e);
    } finally {
      Libc.close(socket);
    }
  }

  /** Returns -1 if the peer sent none. */
  private static int receiveDescriptor(Arena arena, int socket) {
    MemorySegment iovec = arena.allocateFrom(JAVA_LONG, arena.allocate(1).address(), 1);
    MemorySegment cmsg = arena.allocate(24, 8);
    MemorySegment msghdr =
        arena.allocateFrom(JAVA_LONG, 0, 0, iovec.address(), 1, cmsg.address(), cmsg.byteSize(), 0);
    long count = Libc.receiveMessage(socket, msghdr, MSG_CMSG_CLOEXEC);
    return count == 0 || cmsg.get(JAVA_LONG, 0) == 0 ? -1 : cmsg.get(JAVA_INT, 16);
  }

  static void unmount(Path target, boolean lazily) throws IOException {
    Programs.Result result =
        Programs.run(List.of(PROGRAM, lazily ? "-uz" : "-u", "--", target.toString()));
    if (result.exitCode() != 0) {
      throw new IOException(result.errors().contains("busy") ? inUse(target) : result.errors());
    }
  }

  static String inUse(Path target) {
    return target + " is in use: stop the programs that use it, or add --force";
  }
}
