package dev.ashlar.cluster.crash;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.CRC32C;

/** Simulates a reboot by replacing the boot ids that are stored in a master's directory. */
final class Reboot {
  private static final String OTHER_BOOT_ID = "another boot";
  private static final int SLOT_BYTES = 64;
  private static final int SECOND_SLOT_OFFSET = 4096;
  private static final int BOOT_ID_OFFSET = 16;
  private static final int CRC_OFFSET = SLOT_BYTES - 4;

  private Reboot() {}

  static void simulate(Path dir) throws IOException {
    Path boot = dir.resolve("live").resolve("boot");
    if (Files.exists(boot)) {
      Files.writeString(boot, OTHER_BOOT_ID);
    }
    Path promises = dir.resolve("promises");
    if (Files.exists(promises)) {
      byte[] bytes = Files.readAllBytes(promises);
      for (int at = 0; at <= SECOND_SLOT_OFFSET; at += SECOND_SLOT_OFFSET) {
        if (at + SLOT_BYTES <= bytes.length
            && crc(bytes, at) == ByteBuffer.wrap(bytes).getInt(at + CRC_OFFSET)) {
          Arrays.fill(bytes, at + BOOT_ID_OFFSET, at + 2 * BOOT_ID_OFFSET, (byte) 'x');
          ByteBuffer.wrap(bytes).putInt(at + CRC_OFFSET, crc(bytes, at));
        }
      }
      Files.write(promises, bytes);
    }
  }

  private static int crc(byte[] bytes, int at) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, at, CRC_OFFSET);
    return (int) crc.getValue();
  }
}
