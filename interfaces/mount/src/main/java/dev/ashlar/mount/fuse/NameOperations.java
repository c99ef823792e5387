package dev.ashlar.mount.fuse;

import dev.ashlar.linux.Errno;
import java.io.IOException;

/** The namespace operations of a FUSE file system. By default, its names cannot be changed. */
public interface NameOperations {
  int RENAME_NOREPLACE = 1;
  int RENAME_EXCHANGE = 2;
  int RENAME_WHITEOUT = 4;

  NodeInfo lookup(long parent, String name) throws IOException;

  /** The current request fails with ESTALE, so the kernel will look its path up again. */
  default void expectRetry() {}

  /** Follows each read through a node, and fails if its result must not be used. */
  default void confirm(long node) throws IOException {}

  /** The kernel drops references; it got one with each name. Must not block. */
  default void forget(long node, long count) {}

  default NodeInfo mkdir(NewNode node) throws IOException {
    throw new Errno(Errno.EPERM, "mkdir");
  }

  default void unlink(long parent, String name) throws IOException {
    throw new Errno(Errno.EPERM, "unlink");
  }

  default void rmdir(long parent, String name) throws IOException {
    throw new Errno(Errno.EPERM, "rmdir");
  }

  default void rename(long parent, String name, long newParent, String newName, int flags)
      throws IOException {
    throw new Errno(Errno.EPERM, "rename");
  }

  default NodeInfo mknod(NewNode node, int rdev) throws IOException {
    throw new Errno(Errno.ENOSYS, "mknod");
  }

  default NodeInfo symlink(NewNode node, String target) throws IOException {
    throw new Errno(Errno.ENOSYS, "symlink");
  }

  default String readlink(long node) throws IOException {
    throw new Errno(Errno.ENOSYS, "readlink");
  }

  default NodeInfo link(long node, long parent, String name) throws IOException {
    throw new Errno(Errno.ENOSYS, "link");
  }
}
