package dev.ashlar.client.nio;

import dev.ashlar.client.AttrChange;
import java.io.IOException;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileOwnerAttributeView;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.UserPrincipal;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The "basic", "owner" and "posix" file attribute views of NIO for one path. */
record PosixView(String name, ClusterPath path, boolean follow) implements PosixFileAttributeView {
  static final Map<Class<?>, String> NAMES =
      Map.of(
          BasicFileAttributeView.class,
          "basic",
          FileOwnerAttributeView.class,
          "owner",
          PosixFileAttributeView.class,
          "posix");

  @Override
  public PosixFileAttributes readAttributes() throws IOException {
    return Attributes.read(path, follow);
  }

  @Override
  public void setTimes(
      @Nullable FileTime modified, @Nullable FileTime accessed, @Nullable FileTime created)
      throws IOException {
    AttrChange change =
        modified == null
            ? AttrChange.NONE
            : AttrChange.NONE.modifiedNs(modified.to(TimeUnit.NANOSECONDS));
    change(accessed == null ? change : change.accessedNs(accessed.to(TimeUnit.NANOSECONDS)));
  }

  @Override
  public void setPermissions(Set<PosixFilePermission> permissions) throws IOException {
    change(AttrChange.NONE.mode(Permissions.mode(permissions)));
  }

  @Override
  public UserPrincipal getOwner() throws IOException {
    return readAttributes().owner();
  }

  @Override
  public void setOwner(UserPrincipal owner) throws IOException {
    change(AttrChange.NONE.uid(Principals.id(owner.getName())));
  }

  @Override
  public void setGroup(GroupPrincipal group) throws IOException {
    change(AttrChange.NONE.gid(Principals.id(group.getName())));
  }

  void change(AttrChange change) throws IOException {
    path.run(() -> path.connection().posix().setattr(Lookup.attr(path, follow).inode(), change));
  }
}
