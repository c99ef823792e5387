package dev.ashlar.client.nio;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.nio.access.ProviderAccess.Entry;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.Set;

/** Opens channels and input streams on cluster files, following NIO's {@link OpenOption}s. */
final class FileOpener {
  private static final int MIN_BUFFER_BYTES = 8 << 10;
  private static final int MAX_BUFFER_BYTES = 1 << 20;

  private FileOpener() {}

  /** Buffered, because every read of a channel is a request to the cluster. */
  static InputStream stream(ClusterPath path, Set<OpenOption> options) throws IOException {
    if (options.contains(WRITE) || options.contains(APPEND)) {
      throw Errors.unsupported("WRITE or APPEND for an input stream");
    }
    ClusterFileChannel channel = channel(path, options, 0).ignoreInterrupts();
    return new BufferedInputStream(
        Channels.newInputStream(channel),
        Math.clamp(channel.attr().size(), MIN_BUFFER_BYTES, MAX_BUFFER_BYTES));
  }

  static ClusterFileChannel channel(ClusterPath path, Set<? extends OpenOption> given, int mode)
      throws IOException {
    Set<OpenOption> options = complete(given);
    return path.call(() -> open(path, options, mode));
  }

  private static ClusterFileChannel prepare(
      ClusterPath path, OpenFile file, Set<OpenOption> options) throws IOException {
    try {
      if (options.contains(TRUNCATE_EXISTING) && file.attr().size() > 0) {
        var _ = file.truncate(0);
      }
      if (options.contains(DELETE_ON_CLOSE)) {
        Namespace.delete(path);
      }
      return path.connection().track(new ClusterFileChannel(path, file.attr(), file, options));
    } catch (IOException | RuntimeException e) {
      file.closeInBackground();
      throw e;
    }
  }

  /** Adds the implied options and removes those without effect. */
  private static Set<OpenOption> complete(Set<? extends OpenOption> given) {
    for (OpenOption option : given) {
      if (!(option instanceof StandardOpenOption) && option != NOFOLLOW_LINKS) {
        throw Errors.unsupported(option);
      }
    }
    Set<OpenOption> options = new HashSet<>(given);
    if (options.contains(APPEND)) {
      if (options.contains(READ) || options.contains(TRUNCATE_EXISTING)) {
        throw new IllegalArgumentException("APPEND excludes READ and TRUNCATE_EXISTING");
      }
      options.add(WRITE);
    }
    if (!options.contains(WRITE)) {
      options.add(READ);
      options.removeAll(Set.of(CREATE, CREATE_NEW, TRUNCATE_EXISTING));
    }
    if (options.contains(DELETE_ON_CLOSE)) {
      options.add(NOFOLLOW_LINKS);
    }
    return options;
  }

  private static ClusterFileChannel open(ClusterPath start, Set<OpenOption> options, int mode)
      throws IOException {
    ClusterConnection connection = start.connection();
    boolean exclusive = options.contains(CREATE_NEW);
    ClusterPath path = start;
    for (int step = 0; step <= Links.MAX_LINKS; step++) {
      Attr attr =
          exclusive
              ? null
              : options.contains(WRITE) ? Lookup.findWritable(path) : Lookup.find(path);
      if (attr == null) {
        if (!exclusive && !options.contains(CREATE)) {
          throw new NoSuchFileException(start.toString());
        }
        Entry entry = Lookup.newEntry(path);
        OpenFile file =
            connection
                .posix()
                .create(entry.parent(), entry.name(), mode, connection.owner(), exclusive);
        return prepare(start, file, options);
      }
      if (Links.isLink(attr) && !options.contains(NOFOLLOW_LINKS)) {
        path = path.resolveSibling(Lookup.linkTarget(path, attr));
      } else if (attr.isDirectory() && !options.contains(WRITE)) {
        return connection.track(new ClusterFileChannel(start, attr, null, options));
      } else if (attr.nodeType() != NodeType.FILE) {
        throw attr.isDirectory()
            ? Errors.failure(start, ErrorCode.IS_DIRECTORY, "Is a directory")
            : Errors.failure(start, ErrorCode.INVALID, "Not a regular file");
      } else {
        OpenMode access = options.contains(WRITE) ? OpenMode.WRITE : OpenMode.READ;
        OpenFile file =
            Calls.orNull(() -> connection.posix().open(attr.inode(), access), ErrorCode.NOT_FOUND);
        if (file != null) { // otherwise it was replaced or deleted since the lookup, so look again
          return prepare(start, file, options);
        }
      }
    }
    throw Links.tooManyLinks(start);
  }
}
