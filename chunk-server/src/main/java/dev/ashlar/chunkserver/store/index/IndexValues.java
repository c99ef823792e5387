package dev.ashlar.chunkserver.store.index;

import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.protocol.BlockKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes the values of the index. Every value ends with the CRC32C of key and value,
 * so that a row cannot be mistaken for another block's. A mismatch throws an IndexException.
 */
public final class IndexValues {
  private IndexValues() {}

  /** Visits the rows from a key on, as long as their keys share its first {@code prefixBytes}. */
  static void rows(OrderedStore.View view, byte[] from, int prefixBytes, RowVisitor visitor)
      throws IOException {
    view.scan(
        from,
        Arrays.copyOf(from, prefixBytes),
        (key, value) -> visitor.visit(decode(IndexKeys.blockOf(key), key, value)));
  }

  public static BlockRow decode(BlockKey block, byte[] key, byte[] value) throws IOException {
    ByteBuffer in = checked(key, value);
    try {
      long group = in.getLong();
      long epoch = in.getLong();
      return BlockRow.decodeBody(block, group, epoch, in.getInt(), in);
    } catch (RuntimeException e) {
      throw new IndexException("The index entry of " + block + " is damaged: " + e.getMessage(), e);
    }
  }

  /**
   * @throws IndexException if a number does not match its checksum
   */
  public static void verifyChecksum(byte[] key, byte[] value) throws IOException {
    number(key, value, 0);
  }

  static byte[] number(byte[] key, long value) {
    return withCrc(key, ByteBuffer.allocate(8).putLong(value));
  }

  static long number(byte[] key, byte @Nullable [] value, long defaultValue) throws IOException {
    return value == null ? defaultValue : checked(key, value).getLong();
  }

  static byte[] withCrc(byte[] key, ByteBuffer value) {
    byte[] bytes = new byte[value.position() + 4];
    value.flip().get(bytes, 0, value.limit());
    ByteBuffer.wrap(bytes).putInt(bytes.length - 4, crc(key, bytes));
    return bytes;
  }

  private static int crc(byte[] key, byte[] bytes) {
    CRC32C crc = new CRC32C();
    crc.update(key);
    crc.update(bytes, 0, bytes.length - 4);
    return (int) crc.getValue();
  }

  static ByteBuffer checked(byte[] key, byte[] value) throws IOException {
    if (value.length < 12 || ByteBuffer.wrap(value).getInt(value.length - 4) != crc(key, value)) {
      throw new IndexException("An entry of the index does not match its checksum", null);
    }
    return ByteBuffer.wrap(value, 0, value.length - 4);
  }
}
