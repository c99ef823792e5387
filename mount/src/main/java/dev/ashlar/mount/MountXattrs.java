package dev.ashlar.mount;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.mount.fuse.XattrOperations;
import dev.ashlar.mount.linux.Errno;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.util.List;

/** Extended attributes. ACLs are refused, because nothing would enforce them. */
record MountXattrs(AshlarFileSystem fs, Inodes inodes) implements XattrOperations {
  private static boolean isSupported(String name) {
    return name.startsWith("user.") || name.startsWith("trusted.") || name.startsWith("security.");
  }

  private static String checked(String name) {
    if (!isSupported(name)) {
      throw new Errno(Errno.EOPNOTSUPP, name);
    }
    return name;
  }

  @Override
  public byte[] get(long node, String name) throws IOException {
    return fs.getxattr(inodes.inode(node), checked(name));
  }

  @Override
  public void set(long node, String name, byte[] value, boolean create, boolean replace)
      throws IOException {
    ErrorNumbers.mapping(
        ErrorCode.TOO_LARGE,
        Errno.E2BIG,
        () -> {
          fs.setxattr(inodes.inode(node), checked(name), value, create, replace);
          return true;
        });
  }

  @Override
  public List<String> list(long node) throws IOException {
    return fs.listxattrs(inodes.inode(node)).stream().filter(MountXattrs::isSupported).toList();
  }

  @Override
  public void remove(long node, String name) throws IOException {
    fs.removexattr(inodes.inode(node), checked(name));
  }
}
