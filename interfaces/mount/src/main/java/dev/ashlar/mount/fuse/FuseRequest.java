package dev.ashlar.mount.fuse;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import dev.ashlar.linux.Errno;
import dev.ashlar.protocol.FileNames;
import java.lang.foreign.MemorySegment;

/** One raw FUSE request. Offsets count from the end of its fuse_in_header. */
record FuseRequest(MemorySegment bytes) {
  static final int MAX_NAME_BYTES = 255;
  private static final int HEADER = 40;

  Opcode opcode() {
    return Opcode.of(bytes.get(JAVA_INT, 4));
  }

  long unique() {
    return bytes.get(JAVA_LONG, 8);
  }

  long node() {
    return bytes.get(JAVA_LONG, 16);
  }

  int pid() {
    return bytes.get(JAVA_INT, 32);
  }

  FuseCaller caller() {
    return new FuseCaller(bytes.get(JAVA_INT, 24), bytes.get(JAVA_INT, 28), pid());
  }

  NewNode newNode(long nameAt, int mode, int umask) {
    FuseCaller caller = caller();
    return new NewNode(node(), name(nameAt), mode, umask, caller.uid(), caller.gid());
  }

  int intAt(long at) {
    return bytes.get(JAVA_INT, HEADER + at);
  }

  long longAt(long at) {
    return bytes.get(JAVA_LONG, HEADER + at);
  }

  boolean hasFlag(long at, int mask) {
    return (intAt(at) & mask) != 0;
  }

  MemorySegment slice(long at, long length) {
    return bytes.asSlice(HEADER + at, length);
  }

  /** The offset that follows the string at {@code at}. */
  long after(long at) {
    long end = at;
    while (bytes.get(JAVA_BYTE, HEADER + end) != 0) {
      end++;
    }
    return end + 1;
  }

  String name(long at) {
    if (after(at) - at - 1 > MAX_NAME_BYTES) {
      throw new Errno(Errno.ENAMETOOLONG, "name");
    }
    return text(at);
  }

  String text(long at) {
    return FileNames.fromBytes(slice(at, after(at) - at - 1).toArray(JAVA_BYTE));
  }

  /** An upper bound for the body of the reply. */
  int replyBytes() {
    return switch (opcode()) {
      case READ, READDIR, READDIRPLUS -> intAt(16);
      case GETXATTR, LISTXATTR -> Math.max(Long.BYTES, intAt(0));
      default -> 4096;
    };
  }
}
