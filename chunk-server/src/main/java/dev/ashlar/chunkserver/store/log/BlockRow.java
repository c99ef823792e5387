package dev.ashlar.chunkserver.store.log;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The metadata of a sealed block, as stored in its seal record and in the index.
 *
 * @param base the version with which it shares its first {@code keep} bytes, 0 if none; that
 *     version may have been deleted
 * @param sealFrom the oldest segment that may hold a seal record of this block
 * @param sealTo the segment of its newest seal record
 * @param extents the locations of its bytes, in order, split at multiples of the slice size
 * @param crcs CRC32C of each slice
 */
public record BlockRow(
    BlockKey key,
    long group,
    long epoch,
    long base,
    int keep,
    int length,
    int root,
    int sealFrom,
    int sealTo,
    List<Extent> extents,
    int[] crcs) {
  /** The largest output of {@link #encodeBody}, reached when every slice is a separate extent. */
  static final int MAX_BODY = 32 + BlockLayout.slices(BlockLayout.BLOCK_BYTES) * 16;

  /** Encodes all fields except key, group, epoch and sealTo, which the record header provides. */
  public void encodeBody(ByteBuffer out) {
    out.putLong(base)
        .putInt(keep)
        .putInt(length)
        .putInt(root)
        .putInt(sealFrom)
        .putInt(extents.size())
        .putInt(0);
    for (Extent e : extents) {
      out.putLong(e.address()).putInt(e.length());
    }
    for (int crc : crcs) {
      out.putInt(crc);
    }
  }

  public int bodyBytes() {
    return 32 + 12 * extents.size() + 4 * crcs.length;
  }

  /** The block's overhead in the log: one data record header per extent, and the seal record. */
  public int recordBytes() {
    return LogRecord.SMALL_HEADER * (extents.size() + 1) + 4 * crcs.length + bodyBytes();
  }

  /**
   * Reads what {@link #encodeBody} wrote.
   *
   * @throws IllegalArgumentException if the fields contradict each other
   */
  public static BlockRow decodeBody(
      BlockKey key, long group, long epoch, int sealTo, ByteBuffer in) {
    if (in.remaining() < 32) {
      throw new IllegalArgumentException(
          "The entry of " + key + " has only " + in.remaining() + " bytes");
    }
    long base = in.getLong();
    int keep = in.getInt();
    int length = in.getInt();
    int root = in.getInt();
    int sealFrom = in.getInt();
    int count = in.getInt();
    in.getInt();
    int slices = BlockLayout.slices(Math.max(0, length));
    if (length <= 0
        || length > BlockLayout.BLOCK_BYTES
        || count <= 0
        || count > slices
        || in.remaining() != 12 * count + 4 * slices) {
      throw new IllegalArgumentException(
          "The entry of "
              + key
              + " has "
              + length
              + " bytes in "
              + count
              + " extents, which does not fit its size");
    }
    List<Extent> extents = new ArrayList<>(count);
    long sum = 0;
    for (int i = 0; i < count; i++) {
      Extent e = new Extent(in.getLong(), in.getInt());
      extents.add(e);
      sum += e.length();
    }
    if (sum != length) {
      throw new IllegalArgumentException(
          "The extents of " + key + " hold " + sum + " bytes instead of " + length);
    }
    int[] crcs = new int[slices];
    for (int i = 0; i < slices; i++) {
      crcs[i] = in.getInt();
    }
    return new BlockRow(
        key, group, epoch, base, keep, length, root, sealFrom, sealTo, extents, crcs);
  }

  public BlockRow sealed(int from, int to) {
    return new BlockRow(key, group, epoch, base, keep, length, root, from, to, extents, crcs);
  }

  public BlockRow at(List<Extent> places) {
    return new BlockRow(
        key, group, epoch, base, keep, length, root, sealFrom, sealTo, places, crcs);
  }

  public BlockEntry entry() {
    return new BlockEntry(key, group, length, root, epoch, true);
  }
}
