package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;

import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.index.IndexException;
import dev.ashlar.chunkserver.store.index.IndexKeys;
import dev.ashlar.chunkserver.store.index.IndexValues;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.chunkserver.store.log.LogRecord;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.testing.Fuzz;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Fuzzes record headers, seal rows and index rows. Each must be parsed unchanged or rejected. With
 * a recomputed checksum, it may parse as another value.
 */
class StoreFuzzTest {
  private static final long DISK = 99;
  private static final long AT = LogAddress.of(3, 128);
  private static final BlockKey BLOCK = new BlockKey(5, 2, 1);
  private static final BlockRow ROW =
      new BlockRow(
          BLOCK,
          7,
          8,
          1,
          0,
          20_000,
          4,
          1,
          3,
          List.of(
              new Extent(LogAddress.of(2, 64), 16_384), new Extent(LogAddress.of(3, 64), 3_616)),
          new int[] {1, 2});

  private final Fuzz fuzz = new Fuzz(64 << 10);

  @Test
  void changedBytes() throws IOException {
    rounds(15_000);
  }

  @Test
  @Tag("slow")
  void manyChangedBytes() throws IOException {
    rounds(300_000 * Integer.getInteger("ashlar.rounds", 1));
  }

  private void rounds(int count) throws IOException {
    byte[] body = new byte[ROW.bodyBytes()];
    ROW.encodeBody(ByteBuffer.wrap(body));
    byte[] record = record(body);
    BlockIndex index = new BlockIndex(new MemoryStore());
    index.put(ROW);
    index.fence(BLOCK.chunk(), ROW.epoch());
    byte[] rowKey = IndexKeys.block(BLOCK);
    byte[] row = Objects.requireNonNull(index.pending().get(rowKey));
    byte[] fenceKey = IndexKeys.fence(BLOCK.chunk());
    byte[] fence = Objects.requireNonNull(index.pending().get(fenceKey));
    fuzz.rounds(
        count,
        100_000,
        () -> {
          fuzz.change(body, StoreFuzzTest::body, IllegalArgumentException.class);
          fuzz.change(record, bytes -> sameRecord(record, bytes));
          fuzz.change(
              record,
              StoreFuzzTest::sealedRecord,
              StoreFuzzTest::row,
              IllegalArgumentException.class);
          fuzz.change(row, bytes -> same(row, bytes, row(rowKey, bytes)), IndexException.class);
          fuzz.change(row, b -> sealed(rowKey, b), b -> row(rowKey, b), IndexException.class);
          fuzz.change(
              fence, bytes -> same(fence, bytes, number(fenceKey, bytes)), IndexException.class);
          fuzz.change(
              fence, b -> sealed(fenceKey, b), b -> number(fenceKey, b), IndexException.class);
        });
  }

  private static byte[] record(byte[] body) {
    ByteBuffer buffer = ByteBuffer.allocate(LogRecord.SMALL_HEADER + body.length);
    int start = LogRecord.begin(buffer, LogRecord.Type.SEAL, BLOCK, 8, 7, 0, 0, 0);
    LogRecord.end(buffer.put(body), start, 0, DISK, AT);
    return buffer.array();
  }

  private static BlockRow body(byte[] bytes) {
    return BlockRow.decodeBody(BLOCK, 7, 8, 3, ByteBuffer.wrap(bytes));
  }

  private static @Nullable Object sameRecord(byte[] good, byte[] bytes) {
    LogRecord read = LogRecord.read(ByteBuffer.wrap(bytes), DISK, AT);
    if (read != null) {
      assertArrayEquals(good, Arrays.copyOf(bytes, good.length));
    }
    return read;
  }

  /** Parses the row in a record, as recovery does. */
  private static @Nullable Object row(byte[] record) {
    LogRecord read = LogRecord.read(ByteBuffer.wrap(record), DISK, AT);
    return read == null
        ? null
        : BlockRow.decodeBody(read.key(), read.group(), read.epoch(), 3, read.extra());
  }

  private static BlockRow row(byte[] key, byte[] value) throws IOException {
    return IndexValues.decode(BLOCK, key, value);
  }

  private static Object number(byte[] key, byte[] value) throws IOException {
    IndexValues.verifyChecksum(key, value);
    return value;
  }

  private static Object same(byte[] good, byte[] bytes, Object read) {
    assertArrayEquals(good, bytes);
    return read;
  }

  private static byte[] sealedRecord(byte[] record) {
    if (record.length >= LogRecord.SMALL_HEADER) {
      ByteBuffer buffer = ByteBuffer.wrap(record).position(record.length - 4);
      LogRecord.end(buffer, 0, buffer.getInt(12), DISK, AT);
    }
    return record;
  }

  private static byte[] sealed(byte[] key, byte[] value) {
    if (value.length >= 4) {
      CRC32C crc = new CRC32C();
      crc.update(key);
      crc.update(value, 0, value.length - 4);
      ByteBuffer.wrap(value).putInt(value.length - 4, (int) crc.getValue());
    }
    return value;
  }
}
