package dev.ashlar.linux;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Follows stacks of block devices through a copy of the layout of sysfs. */
class EncryptionTest {
  @TempDir Path sys;

  private Path device(String name, String uuid, Path... slaves) throws IOException {
    Path device = sys.resolve(name);
    Files.writeString(Files.createDirectories(device.resolve("dm")).resolve("uuid"), uuid + "\n");
    for (Path slave : slaves) {
      Files.createSymbolicLink(
          Files.createDirectories(device.resolve("slaves")).resolve(slave.getFileName()), slave);
    }
    return device;
  }

  @Test
  void deviceIsEncryptedIfEveryPathToADiskPassesThroughDmCrypt() throws IOException {
    Path plain = Files.createDirectory(sys.resolve("sda"));
    Path luks = device("dm-0", "CRYPT-LUKS2-1234-data", plain);
    Path partition = Files.createDirectory(device("md0", "", luks).resolve("md0p1"));
    Files.writeString(partition.resolve("partition"), "1");
    assertTrue(Encryption.isEncrypted(luks));
    assertTrue(Encryption.isEncrypted(device("dm-1", "LVM-a", partition)));
    assertFalse(Encryption.isEncrypted(plain));
    assertFalse(Encryption.isEncrypted(device("dm-2", "LVM-b", luks, plain)));
    assertFalse(Encryption.isEncrypted(device("dm-3", "CRYPT-VERITY-1234-root", plain)));
  }
}
