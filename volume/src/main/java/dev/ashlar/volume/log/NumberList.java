package dev.ashlar.volume.log;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Checksums;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * The encoding of map pages and manifests: {@code u32 length | CRC32C | zigzag LEB128 numbers},
 * padded with zeros to whole blocks.
 */
public final class NumberList {
  private static final int HEADER_BYTES = 8;
  private static final int MAX_NUMBER_BYTES = 10;

  private byte[] bytes;
  private int cursor = HEADER_BYTES;

  /** An empty list to write to. */
  public NumberList() {
    this(new byte[BLOCK_BYTES]);
  }

  private NumberList(byte[] bytes) {
    this.bytes = bytes;
  }

  /** Verifies an encoded list and opens it for reading. */
  public static NumberList decode(byte[] bytes, String structure, long position)
      throws AshlarException {
    ByteBuffer header = ByteBuffer.wrap(bytes);
    int length = header.getInt();
    if (length <= 0
        || length > bytes.length - HEADER_BYTES
        || header.getInt() != checksum(bytes, length)) {
      throw Blocks.corrupt(structure, position);
    }
    return new NumberList(bytes);
  }

  public void add(long number) {
    if (cursor + MAX_NUMBER_BYTES > bytes.length) {
      bytes = Arrays.copyOf(bytes, bytes.length * 2);
    }
    long rest = (number << 1) ^ (number >> 63);
    for (; rest >>> 7 != 0; rest >>>= 7) {
      bytes[cursor++] = (byte) (rest | 0x80);
    }
    bytes[cursor++] = (byte) rest;
  }

  public long next() {
    long value = 0;
    for (int shift = 0; ; shift += 7) {
      byte b = bytes[cursor++];
      value |= (b & 0x7fL) << shift;
      if (b >= 0) {
        return (value >>> 1) ^ -(value & 1);
      }
    }
  }

  public int nextInt() {
    return Math.toIntExact(next());
  }

  public ByteBuffer encode() {
    int length = cursor - HEADER_BYTES;
    return ByteBuffer.wrap(bytes, 0, Blocks.covering(cursor) * BLOCK_BYTES)
        .putInt(0, length)
        .putInt(4, checksum(bytes, length));
  }

  private static int checksum(byte[] bytes, int length) {
    return Checksums.crc(ByteBuffer.wrap(bytes, HEADER_BYTES, length));
  }
}
