package dev.ashlar.bench;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.ashlar.linux.Libc;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.mount.block.LoopDriver;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;

/**
 * A loop device over a {@link DiskModel}, which ends with its testbed. This process serves it, and
 * so must leave all I/O on it to child processes: a thread that waits for its own process cannot be
 * killed.
 */
record ModelledDisk(DiskModel model, Path device, Path image, Path point) {
  /**
   * @param point an empty directory
   * @param ext4 whether the disk is formatted and mounted there
   */
  static ModelledDisk attach(Testbed owner, Path point, long bytes, boolean ext4)
      throws IOException {
    String real = Files.createDirectories(point).toRealPath().toString();
    // In memory, so that the machine's own write-back does not decide a run.
    Path image = Files.createTempFile(Path.of("/dev/shm"), "ashlar-bench", ".image");
    owner.own(() -> Files.deleteIfExists(image));
    owner.execute(List.of("truncate", "--size=" + bytes, image.toString()));
    if (ext4) { // as 'ashlar disk add' formats a disk, and with no initialisation left for later
      String options = "-Elazy_itable_init=0,lazy_journal_init=1";
      owner.execute(List.of("mkfs.ext4", "-qm0", "-i262144", options, image.toString()));
    }
    FileChannel file = FileChannel.open(image, READ, WRITE);
    owner.own(file);
    int descriptor = Libc.open(image, Libc.O_RDWR | Libc.O_CLOEXEC, 0);
    owner.own(() -> Libc.close(descriptor));
    int punchHole = Libc.FALLOC_PUNCH_HOLE | Libc.FALLOC_KEEP_SIZE;
    DiskModel model =
        new DiskModel(
            file, (offset, length) -> Libc.fallocate(descriptor, punchHole, offset, length));
    String label = "ashlar-bench-" + UUID.randomUUID();
    LoopDriver.attach(label, model, bytes, false, point, () -> {});
    LocalDevice device = LocalDevice.find(label).orElseThrow();
    owner.own(device::detach);
    // Without direct I/O, the driver sends one request at a time, and so keeps their order.
    owner.execute(List.of("losetup", "--direct-io=off", device.path().toString()));
    Files.writeString(Path.of("/sys/block/loop" + device.index(), "queue/rotational"), "1");
    if (ext4) {
      owner.own(() -> {
        if (MountEntry.all().stream().anyMatch(mount -> mount.point().equals(real))) {
          owner.execute(List.of("umount", real));
        }
      });
      owner.execute(List.of("mount", "-o", "noinit_itable", device.path().toString(), real));
    }
    return new ModelledDisk(model, device.path(), image, point);
  }

  /**
   * Frees the memory that deleted files take in the image. ext4 prefers blocks that it has not used
   * yet, so the image otherwise grows by every byte that is written.
   */
  void trim(Testbed owner) throws IOException {
    model.setTrimming(true);
    try {
      owner.execute(List.of("fstrim", "--minimum=1M", point.toString()));
    } finally {
      model.setTrimming(false);
    }
  }
}
