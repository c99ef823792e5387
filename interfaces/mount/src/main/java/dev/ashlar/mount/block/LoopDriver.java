package dev.ashlar.mount.block;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.mount.fuse.FuseDevice;
import dev.ashlar.mount.linux.MountOptions;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.EnumSet;

/**
 * A loop device over a FUSE file that this process serves (linux/loop.h). The file system is
 * unmounted at once, so only the device can reach it, and it ends with the device.
 */
public final class LoopDriver {
  private static final long LOOP_CLR_FD = 0x4C01;
  private static final long LOOP_SET_STATUS64 = 0x4C04;
  private static final long LOOP_GET_STATUS64 = 0x4C05;
  private static final long LOOP_CONFIGURE = 0x4C0A;
  private static final long LOOP_CTL_GET_FREE = 0x4C82;
  private static final int CONFIG_BYTES = 304;
  private static final int CONFIG_BLOCK_SIZE = 4;
  private static final int CONFIG_STATUS = 8;
  private static final int CONFIG_FLAGS = 60;
  private static final int STATUS_SIZE_LIMIT = 32;
  private static final int STATUS_FLAGS = CONFIG_FLAGS - CONFIG_STATUS;
  private static final int LO_FLAGS_READ_ONLY = 1;
  private static final int LO_FLAGS_AUTOCLEAR = 4;
  private static final int LO_FLAGS_PARTSCAN = 8;
  private static final int LO_FLAGS_DIRECT_IO = 16;
  private static final int MAX_ATTEMPTS = 100;

  /** Larger than any volume. The size limit of the device selects a part, and can grow. */
  private static final long FILE_BYTES = 1L << 50;

  /** The content of a device. Thread-safe. */
  public interface Disk {
    void read(long offset, ByteBuffer target) throws IOException;

    void write(long offset, ByteBuffer source) throws IOException;

    /** Makes a range read as zeros. */
    void discard(long offset, long length) throws IOException;

    void flush() throws IOException;
  }

  private LoopDriver() {}

  /**
   * Creates a device, which {@link LocalDevice#find} finds by its label.
   *
   * @param mountPoint an empty directory, needed only during this call
   */
  public static void attach(
      String label, Disk disk, long size, boolean readOnly, Path mountPoint, Runnable onDetach)
      throws IOException {
    FuseDevice fuse =
        FuseDevice.mount(
            mountPoint,
            new MountOptions(
                label,
                "ashlar-volume",
                false,
                EnumSet.of(MountOptions.Flag.NOSUID, MountOptions.Flag.NODEV)));
    try {
      fuse.serve(new DiskFile(label, disk, FILE_BYTES).fileSystem());
      int file = Libc.open(mountPoint.resolve(label), readOnly ? 0 : Libc.O_RDWR, 0);
      try {
        configureFreeDevice(file, size, readOnly);
      } finally {
        Libc.close(file);
      }
      Libc.unmount(mountPoint, Libc.MNT_DETACH);
      new WorkerThread("loop-device").start(() -> awaitEnd(fuse, onDetach));
    } catch (Errno e) {
      fuse.close();
      throw new IOException(
          "Cannot set up a loop device ("
              + e.getMessage()
              + "). This needs Linux 5.8 and, in a container, the host's /dev",
          e);
    }
  }

  private static void awaitEnd(FuseDevice fuse, Runnable onDetach) throws InterruptedException {
    try (fuse) {
      fuse.awaitUnmount();
      onDetach.run();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void configureFreeDevice(int file, long size, boolean readOnly) {
    MemorySegment config = Arena.ofAuto().allocate(CONFIG_BYTES, Long.BYTES);
    config.set(JAVA_INT, 0, file);
    config.set(JAVA_LONG, CONFIG_STATUS + STATUS_SIZE_LIMIT, size);
    config.set(JAVA_INT, CONFIG_BLOCK_SIZE, LocalDevice.SECTOR_BYTES);
    config.set(
        JAVA_INT,
        CONFIG_FLAGS,
        LO_FLAGS_PARTSCAN | LO_FLAGS_DIRECT_IO | (readOnly ? LO_FLAGS_READ_ONLY : 0));
    for (int attempt = 1; ; attempt++) {
      int index = ioctl(Path.of("/dev/loop-control"), LOOP_CTL_GET_FREE, MemorySegment.NULL);
      try {
        var _ = ioctl(Path.of("/dev/loop" + index), LOOP_CONFIGURE, config);
        return;
      } catch (Errno e) {
        if (e.number() != Errno.EBUSY
            || attempt == MAX_ATTEMPTS) { // EBUSY: another process was faster
          throw e;
        }
      }
    }
  }

  static void grow(Path device, long size) {
    MemorySegment status = Arena.ofAuto().allocate(CONFIG_BYTES, Long.BYTES);
    var _ = ioctl(device, LOOP_GET_STATUS64, status);
    status.set(JAVA_LONG, STATUS_SIZE_LIMIT, size);
    var _ = ioctl(device, LOOP_SET_STATUS64, status);
  }

  /** If the device is open, the kernel detaches it at its last close. */
  static void detach(Path device) {
    var _ = ioctl(device, LOOP_CLR_FD, MemorySegment.NULL);
  }

  /** Takes effect when {@code fd} is closed. With other users, the device stays as it was. */
  static void detachIfOnlyUser(int fd) {
    var _ = Libc.ioctl(fd, LOOP_CLR_FD, MemorySegment.NULL);
    MemorySegment status = Arena.ofAuto().allocate(CONFIG_BYTES, Long.BYTES);
    try {
      var _ = Libc.ioctl(fd, LOOP_GET_STATUS64, status);
    } catch (Errno e) {
      if (e.number() == Errno.ENXIO) {
        return;
      }
      throw e;
    }
    // The kernel has only marked the device, and would detach it at its last close.
    status.set(JAVA_INT, STATUS_FLAGS, status.get(JAVA_INT, STATUS_FLAGS) & ~LO_FLAGS_AUTOCLEAR);
    var _ = Libc.ioctl(fd, LOOP_SET_STATUS64, status);
  }

  private static int ioctl(Path device, long request, MemorySegment argument) {
    int fd = Libc.open(device, request == LOOP_CLR_FD ? 0 : Libc.O_RDWR, 0);
    try {
      return Libc.ioctl(fd, request, argument);
    } finally {
      Libc.close(fd);
    }
  }
}
