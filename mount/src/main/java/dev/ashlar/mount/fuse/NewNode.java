package dev.ashlar.mount.fuse;

/** A node to create. The mode has the umask applied; uid and gid are the caller's. */
public record NewNode(long parent, String name, int mode, int uid, int gid) {
  public int permissions() {
    return mode & 07777;
  }
}
