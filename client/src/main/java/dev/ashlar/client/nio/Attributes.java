package dev.ashlar.client.nio;

import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.UserPrincipal;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** A snapshot of a file's attributes. No creation time is stored. */
record Attributes(Attr attr, Object fileKey) implements PosixFileAttributes {
  static Attributes read(ClusterPath path, boolean follow) throws IOException {
    Attr attr = Lookup.attr(path, follow);
    return new Attributes(attr, path.getFileSystem() + "#" + attr.inode());
  }

  @Override
  public FileTime lastModifiedTime() {
    return FileTime.from(attr.modifiedNs(), TimeUnit.NANOSECONDS);
  }

  @Override
  public FileTime lastAccessTime() {
    return FileTime.from(attr.accessedNs(), TimeUnit.NANOSECONDS);
  }

  @Override
  public FileTime creationTime() {
    return lastModifiedTime();
  }

  @Override
  public boolean isRegularFile() {
    return attr.nodeType() == NodeType.FILE;
  }

  @Override
  public boolean isDirectory() {
    return attr.isDirectory();
  }

  @Override
  public boolean isSymbolicLink() {
    return Links.isLink(attr);
  }

  @Override
  public boolean isOther() {
    return attr.nodeType().isSpecial();
  }

  @Override
  public long size() {
    return attr.size();
  }

  @Override
  public UserPrincipal owner() {
    return new Principals.User(attr.uid());
  }

  @Override
  public GroupPrincipal group() {
    return new Principals.Group(attr.gid());
  }

  @Override
  public Set<PosixFilePermission> permissions() {
    return Permissions.of(attr.mode());
  }
}
