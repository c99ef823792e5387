package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.CRC32C;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Test;

/**
 * Opens a stored log of format 1, which every later version must read. It has a map of two levels,
 * punched segments, and writes and a trim after its last checkpoint. Never regenerate it.
 */
final class LogFormatTest {
  private static final VolumeConfig CONFIG = MemoryLog.tinyConfig(1 << 20);
  private static final long STRIDE = 1L << 38;
  private static final int WRITES = 40;

  @Test
  void readsAndAppendsToFormatOne() throws Exception {
    MemoryLog log = logOf(fixture());
    Volume volume =
        Volume.open(log, VolumeConfig.standard(RealWorld.INSTANCE, 0, () -> 8 << 20, () -> {}));
    verify(volume);
    volume.write(1 << 20, VolumeTest.filled(1, 1 << 20));
    volume.trim(1 << 20, 1 << 20);
    VolumeTest.settle(volume);
    verify(Volume.openReadOnly(log, CONFIG));
  }

  private static void verify(Volume volume) throws AshlarException {
    assertEquals(64L << 40, volume.size());
    for (int i = 0; i < WRITES; i++) {
      byte[] expected = Arrays.copyOf(VolumeTest.filled(i == 7 ? 0 : i + 1, 5000).array(), 9000);
      assertArrayEquals(expected, VolumeTest.read(volume, i * STRIDE, 9000));
    }
    assertArrayEquals(new byte[] {0, 99, 99, 99}, VolumeTest.read(volume, volume.size() - 4, 4));
  }

  @Test
  void refusesANewerFormat() throws Exception {
    byte[] bytes = fixture();
    int footer = bytes.length - BLOCK_BYTES;
    bytes[footer + 9] = 3;
    CRC32C crc = new CRC32C();
    crc.update(bytes, footer, BLOCK_BYTES - 4);
    ByteBuffer.wrap(bytes).putInt(bytes.length - 4, (int) crc.getValue());
    assertEquals(ErrorCode.UNSUPPORTED_VERSION, failureOf(bytes));
  }

  @Test
  void refusesDamagedAndForeignFiles() throws Exception {
    assertEquals(ErrorCode.CORRUPT, failureOf(new byte[0]));
    assertEquals(ErrorCode.CORRUPT, failureOf(new byte[BLOCK_BYTES]));
    // From the end: footer, data, footer of the trim, footer of the checkpoint, manifest, root
    // page.
    for (int blocksFromEnd : new int[] {1, 3, 4, 5, 6}) {
      byte[] bytes = fixture();
      bytes[bytes.length - blocksFromEnd * BLOCK_BYTES + 10] ^= 1;
      assertEquals(ErrorCode.CORRUPT, failureOf(bytes));
    }
  }

  private static ErrorCode failureOf(byte[] bytes) {
    return assertThrows(AshlarException.class, () -> Volume.open(logOf(bytes), CONFIG)).code();
  }

  private static byte[] fixture() throws IOException {
    try (InputStream in =
        new GZIPInputStream(LogFormatTest.class.getResourceAsStream("/volume-log-v1.gz"))) {
      return in.readAllBytes();
    }
  }

  private static MemoryLog logOf(byte[] bytes) throws AshlarException {
    MemoryLog log = new MemoryLog();
    log.write(0, ByteBuffer.wrap(bytes));
    log.sync();
    return log;
  }
}
