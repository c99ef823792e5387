package dev.ashlar.s3.wire;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** CRC-64/NVME, eight bytes at a time. */
final class Crc64Nvme {
  /** The polynomial, in reflected form. */
  static final long POLYNOMIAL = 0x9A6C9329AC4BC9B5L;

  /** Eight tables of 256 entries. Table n is for a byte that is followed by n more. */
  private static final long[] TABLES = new long[8 * 256];

  static {
    for (int i = 0; i < TABLES.length; i++) {
      long entry = i < 256 ? i : TABLES[i - 256];
      for (int bit = 0; bit < 8; bit++) {
        entry = (entry >>> 1) ^ (-(entry & 1) & POLYNOMIAL);
      }
      TABLES[i] = entry;
    }
  }

  private long state = -1;

  void update(ByteBuffer bytes) {
    ByteBuffer words = bytes.slice().order(ByteOrder.LITTLE_ENDIAN);
    long crc = state;
    while (words.remaining() >= 8) {
      long word = crc ^ words.getLong();
      crc = 0;
      for (int i = 0; i < 8; i++) {
        crc ^= TABLES[((7 - i) << 8) | ((int) (word >>> (8 * i)) & 0xff)];
      }
    }
    while (words.hasRemaining()) {
      crc = TABLES[(int) (crc ^ words.get()) & 0xff] ^ (crc >>> 8);
    }
    state = crc;
    bytes.position(bytes.limit());
  }

  long value() {
    return ~state;
  }
}
