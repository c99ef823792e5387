package dev.ashlar.mount.linux;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.FileStat;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.MountEntry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * A mounted file system, which can be checked and unmounted.
 *
 * @param device MAJOR:MINOR
 */
public record KernelMount(Path target, String type, String device) {

  /** Mounts a FUSE file system and returns the descriptor on which its requests arrive. */
  public static int mountFuse(Path target, MountOptions options) throws IOException {
    int fd = -1;
    try {
      if (!Libc.isRoot()) {
        return Fusermount.mount(target, options);
      }
      fd = Libc.open(Path.of("/dev/fuse"), Libc.O_RDWR, 0);
      Libc.mount(
          options.source(),
          target,
          "fuse." + options.subtype(),
          options.flagBits(),
          "fd=" + fd + ",rootmode=40000,user_id=0,group_id=0," + options.access());
      return fd;
    } catch (Errno e) {
      if (fd >= 0) {
        Libc.close(fd);
      }
      throw new IOException(
          "Cannot "
              + e.getMessage()
              + ". Mounting needs /dev/fuse and, in a container, CAP_SYS_ADMIN",
          e);
    }
  }

  /** See {@link MountEntry#at}. */
  public static Optional<KernelMount> at(Path path) throws IOException {
    return MountEntry.at(path)
        .map(entry -> new KernelMount(Path.of(entry.point()), entry.type(), entry.device()));
  }

  /**
   * Replaces a directory on which nothing is mounted here by a new one. That removes the mounts
   * that other namespaces have on it.
   */
  public static void removeCopies(Path directory) throws IOException {
    try {
      FileStat stat = Libc.stat(directory);
      Libc.rmdir(directory);
      Libc.mkdir(directory, 0700);
      Libc.chown(directory, stat.uid(), stat.gid());
      Libc.chmod(directory, stat.mode() & 07777);
    } catch (Errno e) {
      if (e.number() != Errno.ENOENT && e.number() != Errno.ENOTEMPTY) {
        throw new IOException("Cannot " + e.getMessage(), e);
      }
    }
  }

  /** Whether the process that served this mount has ended. */
  public boolean isDead() {
    try {
      Libc.close(Libc.open(target, 0, 0));
      return false;
    } catch (Errno e) {
      return e.number() == Errno.ENOTCONN;
    }
  }

  /** Needs root and a writable /sys. */
  public void setReadAhead(int kib) throws IOException {
    Files.writeString(Path.of("/sys/class/bdi", device, "read_ahead_kb"), Integer.toString(kib));
  }

  /** With {@code force}, also if it is in use: pending and later calls fail. */
  public void unmount(boolean force) throws IOException {
    if (!Libc.isRoot()) {
      Path abort =
          Path.of("/sys/fs/fuse/connections", device.substring(device.indexOf(':') + 1), "abort");
      if (force && Files.isWritable(abort)) {
        Files.writeString(abort, "1");
      }
      Fusermount.unmount(target, force);
      return;
    }
    try {
      Libc.unmount(target, force ? Libc.MNT_FORCE | Libc.MNT_DETACH : 0);
    } catch (Errno e) {
      throw new IOException(
          e.number() == Errno.EBUSY ? Fusermount.inUse(target) : "Cannot " + e.getMessage(), e);
    }
  }
}
