package dev.ashlar.client.nio;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Resolves paths to inodes and directory entries. */
final class Lookup {
  static final int MAX_LINKS = 40;

  /** A name in a directory. It need not exist. */
  record Entry(long parent, String name) {}

  private Lookup() {}

  static boolean follows(LinkOption... options) {
    return !List.of(options).contains(NOFOLLOW_LINKS);
  }

  static Attr attr(ClusterPath path, boolean follow) throws IOException {
    ClusterFileSystem fs = path.getFileSystem();
    return fs.posix()
        .current(
            Errors.call(
                path, () -> fs.client().resolve(path.toAbsolutePath().toString(), follow).attr()));
  }

  /** Does not follow a final symbolic link. */
  static @Nullable Attr find(ClusterPath path) throws IOException {
    try {
      return attr(path, false);
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  static long directory(ClusterPath path) throws IOException {
    Attr attr = attr(path, true);
    if (!attr.isDirectory()) {
      throw new NotDirectoryException(path.toString());
    }
    return attr.inode();
  }

  static Entry entry(ClusterPath path) throws IOException {
    String text = path.toAbsolutePath().toString();
    int start = text.lastIndexOf('/') + 1;
    Attr parent =
        Errors.call(
            path, () -> path.getFileSystem().client().resolve(text.substring(0, start)).attr());
    return new Entry(parent.inode(), text.substring(start));
  }

  /** The entry for a file to create. The root, "." and ".." always exist. */
  static Entry newEntry(ClusterPath path) throws IOException {
    Entry entry = entry(path);
    if (Set.of("", ".", "..").contains(entry.name())) {
      throw new FileAlreadyExistsException(path.toString());
    }
    return entry;
  }

  static boolean isLink(Attr attr) {
    return NodeType.of(attr) == NodeType.SYMLINK;
  }

  static String linkTarget(ClusterPath path, Attr link) throws IOException {
    return Errors.call(path, () -> path.getFileSystem().client().readlink(link.inode()));
  }

  static Path realPath(ClusterPath path, boolean follow) throws IOException {
    var _ = attr(path, follow);
    return realPath(path.toAbsolutePath(), follow, 0);
  }

  private static ClusterPath realPath(ClusterPath path, boolean follow, int depth)
      throws IOException {
    if (depth > MAX_LINKS) {
      throw tooManyLinks(path);
    }
    ClusterPath real = path.resolve("/");
    for (Path name : path) {
      if (name.toString().equals("..") && !real.endsWith("..") && !isLink(attr(real, false))) {
        real = Objects.requireNonNullElse(real.getParent(), real);
      } else if (!name.toString().equals(".")) {
        ClusterPath next = real.resolve(name);
        Attr attr = attr(next, false);
        real =
            follow && isLink(attr)
                ? realPath(real.resolve(linkTarget(next, attr)), true, depth + 1)
                : next;
      }
    }
    return real;
  }

  static IOException tooManyLinks(Path path) {
    return Errors.failure(path, "Too many levels of symbolic links");
  }
}
