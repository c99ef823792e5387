package dev.ashlar.client.nio;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.Objects;

/**
 * Resolves the text of a path at the cluster. A relative path begins in the directory with the
 * inode {@code start}.
 */
record PathResolver(ClusterConnection connection) {
  /** Resolves {@code text}, which is the path or its beginning. Errors name the path. */
  MasterReply.Resolved resolve(Path path, long start, String text, boolean follow)
      throws IOException {
    AshlarFileSystem client = connection.client();
    return connection.call(
        path,
        () ->
            start == Attr.ROOT
                ? client.resolve(path.isAbsolute() ? text : "/" + text, follow)
                : RelativeWalk.resolve(client, start, text, follow));
  }

  /** Includes the writes that this client has buffered. */
  Attr attr(Path path, long start, boolean follow) throws IOException {
    return connection.posix().current(resolve(path, start, path.toString(), follow).attr());
  }

  long directory(Path path, long start, boolean follow) throws IOException {
    Attr attr = attr(path, start, follow);
    if (!attr.isDirectory()) {
      throw new NotDirectoryException(path.toString());
    }
    return attr.inode();
  }

  String linkTarget(Path path, Attr link) throws IOException {
    return connection.call(path, () -> connection.client().readlink(link.inode()));
  }

  Path realPath(Path path, boolean follow) throws IOException {
    var _ = attr(path, Attr.ROOT, follow);
    return realPath(path.toAbsolutePath(), follow, 0);
  }

  private Path realPath(Path path, boolean follow, int depth) throws IOException {
    if (depth > Links.MAX_LINKS) {
      throw Links.tooManyLinks(path);
    }
    Path real = path.resolve("/");
    for (Path name : path) {
      if (name.toString().equals("..")
          && !real.endsWith("..")
          && !Links.isLink(attr(real, Attr.ROOT, false))) {
        real = Objects.requireNonNullElse(real.getParent(), real);
      } else if (!name.toString().equals(".")) {
        Path next = real.resolve(name);
        Attr attr = attr(next, Attr.ROOT, false);
        real =
            follow && Links.isLink(attr)
                ? realPath(real.resolve(linkTarget(next, attr)), true, depth + 1)
                : next;
      }
    }
    return real;
  }
}
