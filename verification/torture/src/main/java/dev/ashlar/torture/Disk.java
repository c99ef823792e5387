package dev.ashlar.torture;

import dev.ashlar.linux.BootId;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.torture.faultfs.FaultFs;
import dev.ashlar.torture.faultfs.PowerCut;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One disk of a torture server.
 *
 * @param layer the fault-injecting file system, or null if that is unavailable
 * @param data the directory that the server uses, below the layer's mount point
 */
record Disk(String name, @Nullable FaultFs layer, Path data) implements AutoCloseable {
  /**
   * Creates the disk's directory, and mounts the fault layer.
   *
   * @param name the name of the disk
   */
  static Disk create(Path dir, String name, boolean withLayer) throws IOException {
    Path lower = Files.createDirectories(dir.resolve("disks").resolve(name));
    FaultFs layer = withLayer ? FaultFs.mount(lower, dir.resolve("mounts").resolve(name)) : null;
    return new Disk(name, layer, (layer == null ? lower : layer.mountPoint()).resolve("data"));
  }

  /** Releases hanging I/O, because a process that waits for it cannot exit. */
  void releaseHangs() {
    if (layer != null) {
      layer.releaseHangs();
    }
  }

  /** See {@link dev.ashlar.torture.faultfs.Activity#forgetFailedSyncs}. */
  void forgetFailedSyncs() {
    if (layer != null) {
      layer.activity().forgetFailedSyncs();
    }
  }

  /** Drops unsynced data, if there is a fault layer. The disk must not be in use. */
  void powerCut(RandomGenerator random) throws IOException {
    if (layer != null) {
      layer.powerCut(random.nextInt(3) == 0 ? PowerCut.LOSE_ALL : PowerCut.LOSE_SOME, random);
      imitateReboot(layer.lower());
      layer.powerOn();
    }
  }

  /**
   * Imitates a reboot by changing the recorded boot ids. Unsynced state, such as a rebuildable
   * index, is trusted only within the boot that wrote it, and this machine did not really reboot.
   */
  private static void imitateReboot(Path root) throws IOException {
    String boot = BootId.read();
    try (Stream<Path> walk = Files.walk(root)) {
      for (Path file : walk.filter(f -> f.endsWith("boot")).toList()) {
        if (Files.readString(file).strip().equals(boot)) {
          Files.writeString(file, "an earlier boot");
        }
      }
    }
  }

  /** Durably replaces the disk with an empty one without faults. The disk must not be in use. */
  void destroy() throws IOException {
    if (layer != null) {
      layer.heal();
    }
    if (Files.exists(data)) {
      LocalFiles.delete(data);
      if (layer != null) {
        try (FileChannel root = FileChannel.open(layer.mountPoint(), StandardOpenOption.READ)) {
          root.force(true); // or the next power cut would restore some files
        }
      }
    }
  }

  @Override
  public void close() throws IOException {
    if (layer != null) {
      layer.close();
    }
  }
}
