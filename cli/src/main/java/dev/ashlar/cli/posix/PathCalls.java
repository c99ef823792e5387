package dev.ashlar.cli.posix;

import static dev.ashlar.linux.Libc.describe;
import static dev.ashlar.linux.Libc.getXattr;
import static dev.ashlar.linux.Libc.listXattrs;
import static dev.ashlar.linux.Libc.removeXattr;
import static dev.ashlar.linux.Libc.setXattr;
import static dev.ashlar.linux.Libc.times;

import dev.ashlar.cli.LocalPaths;
import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.protocol.FileNames;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Calls {@link Libc} with paths of any encoding, and reports its errors as the JDK does. */
public final class PathCalls {
  private static final long UTIME_NOW = (1L << 30) - 1;

  private PathCalls() {}

  /** Creates a symbolic link without normalizing its target, as {@link Path} would. */
  public static void symlink(String target, Path link) throws IOException {
    try {
      Libc.symlink(FileNames.toBytes(target), bytes(link));
    } catch (Errno e) {
      throw failure(link, e);
    }
  }

  /**
   * Sets a modification time, including one before 1970. Does not follow a symbolic link. The
   * access time becomes the present, because some FUSE drivers, such as that of exFAT, ignore a
   * call that omits it.
   */
  public static void setModified(Path file, Instant time) throws IOException {
    try {
      times(bytes(file), 0, UTIME_NOW, time.getEpochSecond(), time.getNano());
    } catch (Errno e) {
      throw failure(file, e);
    }
  }

  /** The names of a file's extended attributes; none if its file system has no such thing. */
  public static List<String> xattrs(Path file) throws IOException {
    try {
      // Split first, because the text of a name that is not UTF-8 contains NUL.
      return Stream.of(
              new String(listXattrs(bytes(file)), StandardCharsets.ISO_8859_1).split("\0", -1))
          .filter(name -> !name.isEmpty())
          .map(name -> FileNames.fromBytes(name.getBytes(StandardCharsets.ISO_8859_1)))
          .toList();
    } catch (Errno e) {
      if (isUnsupported(e)) {
        return List.of();
      }
      throw failure(file, e);
    }
  }

  public static byte[] xattr(Path file, String name) throws IOException {
    try {
      return getXattr(bytes(file), FileNames.toBytes(name));
    } catch (Errno e) {
      throw failure(file, e);
    }
  }

  /**
   * Sets an extended attribute, or removes it for null. Returns false if the file system has no
   * such attributes, or none of that size.
   */
  public static boolean changeXattr(Path file, String name, byte @Nullable [] value)
      throws IOException {
    try {
      if (value == null) {
        removeXattr(bytes(file), FileNames.toBytes(name));
      } else {
        setXattr(bytes(file), FileNames.toBytes(name), value);
      }
      return true;
    } catch (Errno e) {
      // ext4 reports ENOSPC for more than a block of attributes, however much space it has.
      if (isUnsupported(e)
          || (name.startsWith("user.")
              && List.of(Errno.E2BIG, Errno.ERANGE, Errno.ENOSPC).contains(e.number()))) {
        return false;
      }
      throw failure(file, e);
    }
  }

  private static boolean isUnsupported(Errno e) {
    return e.number() == Errno.EOPNOTSUPP || e.number() == Errno.ENOSYS;
  }

  private static IOException failure(Path file, Errno e) {
    return new FileSystemException(file.toString(), null, describe(e));
  }

  private static byte[] bytes(Path path) {
    return FileNames.toBytes(LocalPaths.text(path));
  }
}
