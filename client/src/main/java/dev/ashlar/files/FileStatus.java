package dev.ashlar.files;

import dev.ashlar.client.Paths;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import java.time.Instant;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The path and the attributes of a file, directory or symbolic link at one moment. Immutable. */
public final class FileStatus {
  private final String path;
  private final Attr attr;

  FileStatus(String path, Attr attr) {
    this.path = path;
    this.attr = attr;
  }

  Attr attr() {
    return attr;
  }

  /** The absolute path by which it was found. Symbolic links in it are not resolved. */
  public String path() {
    return path;
  }

  /** The last name of the path; empty for the root. */
  public String name() {
    return Paths.name(path);
  }

  /** Whether it is a regular file. Devices, sockets and pipes are not. */
  public boolean isFile() {
    return attr.nodeType() == NodeType.FILE;
  }

  /** Whether it is a directory. */
  public boolean isDirectory() {
    return attr.isDirectory();
  }

  /** Whether it is a symbolic link. */
  public boolean isSymbolicLink() {
    return attr.nodeType() == NodeType.SYMLINK;
  }

  /**
   * The bytes of a file, the length of the path that a link holds, or the number of entries of a
   * directory.
   */
  public long size() {
    return attr.size();
  }

  /** The permission bits, from 0 to 07777. */
  public int mode() {
    return attr.mode() & 07777;
  }

  /** The numeric owner. */
  public int uid() {
    return attr.uid();
  }

  /** The numeric group. */
  public int gid() {
    return attr.gid();
  }

  /** The number of hard links. */
  public int links() {
    return attr.links();
  }

  /** The inode number, which hard links share and renames keep. It differs in each snapshot. */
  public long inode() {
    return attr.inode();
  }

  /** When the content was last changed, unless the time has been set since. */
  public Instant modified() {
    return Instant.EPOCH.plusNanos(attr.modifiedNs());
  }

  /** When the content or an attribute was last changed. This time cannot be set. */
  public Instant changed() {
    return Instant.EPOCH.plusNanos(attr.changedNs());
  }

  /**
   * The policy of a file, or the one that is set on a directory itself. {@link AshlarFiles#policy}
   * also finds an inherited one.
   */
  public Optional<String> policy() {
    return Optional.of(attr.policy()).filter(policy -> !policy.isEmpty());
  }

  /** Whether the other has the same path, the same attributes and the same version of content. */
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof FileStatus status
        && path.equals(status.path)
        && attr.equals(status.attr);
  }

  @Override
  public int hashCode() {
    return path.hashCode();
  }

  /** Returns the path, the type and the size, for people to read. */
  @Override
  public String toString() {
    return path + " (" + attr.nodeType() + ", " + size() + ")";
  }
}
