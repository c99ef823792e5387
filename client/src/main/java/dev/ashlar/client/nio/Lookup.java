package dev.ashlar.client.nio;

import dev.ashlar.client.VolumeGuard;
import dev.ashlar.client.nio.access.ProviderAccess.Entry;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Resolves paths to inodes and directory entries. */
final class Lookup {

  private Lookup() {}

  static Attr attr(ClusterPath path, boolean follow) throws IOException {
    return path.resolver().attr(path, path.start(), follow);
  }

  private static MasterReply.Resolved resolve(ClusterPath path, String text, boolean follow)
      throws IOException {
    return path.resolver().resolve(path, path.start(), text, follow);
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
    return path.resolver().directory(path, path.start(), follow);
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
    return path.connection().posix().current(found.attr());
  }

  private static void protectVolumes(ClusterPath path, long parent, String name)
      throws IOException {
    VolumeGuard volumes = path.connection().volumes();
    if (path.toAbsolutePath().toString().contains(VolumeFiles.DIRECTORY)) {
      volumes.invalidate(); // the directory may be newer than this connection
    }
    path.run(() -> volumes.check(parent, name));
  }

  /** The entry for a file to create. The root, "." and ".." always exist. */
  static Entry newEntry(ClusterPath path) throws IOException {
    Entry entry = entry(path);
    if (Set.of("", ".", "..").contains(entry.name())) {
      throw new FileAlreadyExistsException(path.toString());
    }
    return entry;
  }

  static String linkTarget(ClusterPath path, Attr link) throws IOException {
    return path.resolver().linkTarget(path, link);
  }
}
