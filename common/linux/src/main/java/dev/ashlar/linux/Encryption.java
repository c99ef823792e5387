package dev.ashlar.linux;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Finds out from sysfs whether dm-crypt encrypts what is written to a path. */
public final class Encryption {
  private Encryption() {}

  /** Fails with a message for the operator unless the path is encrypted. */
  public static void require(Path path) throws IOException {
    if (!covers(path)) {
      throw new IOException(
          path
              + " is not encrypted, which --require-encryption demands: unlock and mount its LUKS device");
    }
  }

  /** A path that does not exist counts as its nearest parent that does. */
  public static boolean covers(Path path) throws IOException {
    Path existing = path.toAbsolutePath();
    while (!Files.exists(existing) && existing.getParent() != null) {
      existing = existing.getParent();
    }
    Path real = existing.toRealPath();
    MountEntry mount =
        MountEntry.all().reversed().stream()
            .filter(entry -> real.startsWith(entry.point()))
            .findFirst()
            .orElse(null);
    if (mount == null) {
      return false;
    }
    Path device = Path.of("/sys/dev/block", mount.device());
    if (Files.exists(device)) {
      return isEncrypted(device);
    }
    // btrfs reports no real device number, and may span several devices.
    if (mount.type().equals("btrfs") && Files.exists(Path.of(mount.source()))) {
      Path name = Path.of(mount.source()).toRealPath().getFileName();
      for (Path fileSystem : ProcFs.paths(Path.of("/sys/fs/btrfs"))) {
        if (Files.exists(fileSystem.resolve("devices").resolve(name))) {
          return allEncrypted(fileSystem.resolve("devices"));
        }
      }
    }
    return false;
  }

  /** Follows a device's directory in sysfs down through partitions, LVM and software RAID. */
  static boolean isEncrypted(Path device) throws IOException {
    Path uuid = device.resolve("dm/uuid");
    if (Files.exists(uuid) && Files.readString(uuid).matches("(?s)CRYPT-(LUKS|PLAIN).*")) {
      return true;
    }
    return Files.exists(device.resolve("partition"))
        ? isEncrypted(device.toRealPath().resolve(".."))
        : allEncrypted(device.resolve("slaves"));
  }

  private static boolean allEncrypted(Path directory) throws IOException {
    List<Path> devices = ProcFs.paths(directory);
    for (Path device : devices) {
      if (!isEncrypted(device)) {
        return false;
      }
    }
    return !devices.isEmpty();
  }
}
