package dev.ashlar.client.nio;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.VolumeGuard;
import dev.ashlar.client.nio.access.ProviderAccess.Entry;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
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

  private Lookup() {}

  static boolean follows(LinkOption... options) {
    return !List.of(options).contains(NOFOLLOW_LINKS);
  }

  static Attr attr(ClusterPath path, boolean follow) throws IOException {
    return path.getFileSystem().posix().current(resolve(path, path.toString(), follow).attr());
  }

  /** Resolves a text from where a path starts. Errors name that path. */
  private static MasterReply.Resolved resolve(ClusterPath path, String text, boolean follow)
      throws IOException {
    AshlarFileSystem client = path.getFileSystem().client();
    long start = path.start();
    return Errors.call(
        path,
        () ->
            start == Attr.ROOT
                ? client.resolve(path.isAbsolute() ? text : "/" + text, follow)
                : RelativeWalk.resolve(client, start, text, follow));
  }

  /** Does not follow a final symbolic link. */
  static @Nullable Attr find(ClusterPath path) throws IOException {
    try {
      return attr(path, false);
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  static long directory(ClusterPath path, boolean follow) throws IOException {
    Attr attr = attr(path, follow);
    if (!attr.isDirectory()) {
      throw new NotDirectoryException(path.toString());
    }
    return attr.inode();
  }

  static Entry entry(ClusterPath path) throws IOException {
    String text = path.toString();
    int last = text.lastIndexOf('/') + 1;
    return new Entry(
        resolve(path, text.substring(0, last), true).attr().inode(), text.substring(last));
  }

  /** The entry to remove, move or replace. Fails if that would harm a volume. */
  static Entry changeableEntry(ClusterPath path) throws IOException {
    Entry entry = entry(path);
    protectVolumes(path, entry.parent(), entry.name());
    return entry;
  }

  /** Like {@link #find}, for a file that will be written. Fails if that would harm a volume. */
  static @Nullable Attr findWritable(ClusterPath path) throws IOException {
    MasterReply.Resolved found;
    try {
      found = resolve(path, path.toString(), false);
    } catch (NoSuchFileException e) {
      return null;
    }
    if (found.attr().nodeType() == NodeType.FILE) {
      protectVolumes(path, found.parent(), found.name());
    }
    return path.getFileSystem().posix().current(found.attr());
  }

  private static void protectVolumes(ClusterPath path, long parent, String name)
      throws IOException {
    VolumeGuard volumes = path.getFileSystem().volumes();
    if (path.toAbsolutePath().toString().contains(VolumeFiles.DIRECTORY)) {
      volumes.invalidate(); // the directory may be newer than this connection
    }
    Errors.run(path, () -> volumes.check(parent, name));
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
    return attr.nodeType() == NodeType.SYMLINK;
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
    return Errors.failure(path, ErrorCode.INVALID, "Too many levels of symbolic links");
  }
}
