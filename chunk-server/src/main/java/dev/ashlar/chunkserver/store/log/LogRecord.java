package dev.ashlar.chunkserver.store.log;

import dev.ashlar.chunkserver.store.io.DirectAppender;
import dev.ashlar.protocol.BlockKey;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * One record of the log, big endian, starting at a multiple of 8 in its segment:
 *
 * <pre>
 *  0 u32 magic "AshR"      16 u64 chunk           48 u64 synced
 *  4 u8  type              24 u64 version         56 u64 a (data: offset in the block; tombstone: first segment)
 *  5 u8  format, 1         32 u64 lease epoch     64 u64 b (tombstone: last segment)
 *  6 u16 block index       40 u64 group           72 extra (data: slice CRCs, zeros; seal: the block's row)
 *  8 u32 header length H                          H-4 u32 CRC32C of bytes 0 to H-4, then disk id and address (u64 each)
 * 12 u32 payload length                           H payload, then zeros up to a multiple of 8
 * </pre>
 *
 * The CRC covers disk and address, so a record image inside a block's data, or one copied from
 * elsewhere, is never taken for a record.
 *
 * @param address where the record starts
 * @param synced everything before this address was on media when the record was written
 * @param extra view of a buffer that the next read overwrites
 */
public record LogRecord(
    long address,
    Type type,
    BlockKey key,
    long epoch,
    long group,
    long synced,
    long a,
    long b,
    int headerBytes,
    int payloadBytes,
    ByteBuffer extra) {
  /** The record types. Their codes are stored on disk and must never be reused. */
  public enum Type {
    /** Bytes of a block. They count only once a seal refers to them. */
    DATA(1),
    /**
     * Makes a block durable and immutable. Supersedes an earlier seal of the same block, whose
     * bytes were moved.
     */
    SEAL(2),
    /** Deletes a block: cancels all its seals in segments a to b, which precede this record. */
    TOMBSTONE(3),
    /** Preserves a chunk's highest lease epoch when no other record carries it. */
    FENCE(4),
    /** Only carries {@code synced}. */
    MARK(5);

    private static final Type[] BY_CODE = {DATA, SEAL, TOMBSTONE, FENCE, MARK};
    private final int code;

    Type(int code) {
      this.code = code;
    }
  }

  private static final byte[] ZEROS = new byte[DirectAppender.PAGE];

  static final int MAGIC = 0x41736852;
  static final int FORMAT = 1;
  public static final int FIXED = 72;
  public static final int SMALL_HEADER = FIXED + 4;
  public static final int MAX_HEADER = FIXED + BlockRow.MAX_BODY + 4;
  public static final BlockKey NO_BLOCK = new BlockKey(0, 0, 0);

  public static int align(int bytes) {
    return (bytes + 7) & ~7;
  }

  public static long align(long bytes) {
    return (bytes + 7) & ~7L;
  }

  /** The maximum padding that {@link #alignPayload} adds for a payload of this size. */
  public static int maxPadding(int payloadBytes) {
    return payloadBytes >= DirectAppender.UNCOPIED_BYTES ? DirectAppender.PAGE : 0;
  }

  /**
   * Pads the extra field with zeros so that a large payload starts at a page boundary of the file,
   * where direct I/O can write it without a copy.
   */
  public static void alignPayload(ByteBuffer out, int start, int payloadBytes, long address) {
    if (maxPadding(payloadBytes) > 0) {
      long payload = LogAddress.position(address) + out.position() + 4 - start;
      out.put(ZEROS, 0, Math.floorMod(-payload, DirectAppender.PAGE));
    }
  }

  /** The address of the payload. */
  public long payload() {
    return address + headerBytes;
  }

  /** Where the next record starts. */
  long next() {
    return align(address + headerBytes + payloadBytes);
  }

  /**
   * Encodes the header up to the extra field. The caller adds that field and then calls {@link
   * #end}. Returns the header's start position in the buffer.
   */
  public static int begin(
      ByteBuffer out,
      Type type,
      BlockKey key,
      long epoch,
      long group,
      long synced,
      long a,
      long b) {
    int start = out.position();
    out.putInt(MAGIC)
        .put((byte) type.code)
        .put((byte) FORMAT)
        .putShort((short) key.index())
        .putInt(0)
        .putInt(0);
    out.putLong(key.chunk())
        .putLong(key.version())
        .putLong(epoch)
        .putLong(group)
        .putLong(synced)
        .putLong(a)
        .putLong(b);
    return start;
  }

  /** Fills in the lengths and closes the header with its CRC. */
  public static void end(ByteBuffer out, int start, int payloadBytes, long disk, long address) {
    int header = out.position() + 4 - start;
    out.putInt(start + 8, header).putInt(start + 12, payloadBytes);
    out.putInt(seal(out.slice(start, header - 4), disk, address));
  }

  /**
   * Decodes a header.
   *
   * @param in positioned at the header, which may be incomplete
   * @return null if the bytes are not a valid record for this disk and address
   */
  public static @Nullable LogRecord read(ByteBuffer in, long disk, long address) {
    int p = in.position();
    int header = headerBytes(in);
    if (header == 0
        || in.remaining() < header
        || in.getInt(p + header - 4) != seal(in.slice(p, header - 4), disk, address)) {
      return null;
    }
    int code = in.get(p + 4);
    int payload = in.getInt(p + 12);
    Type type = code >= 1 && code <= Type.BY_CODE.length ? Type.BY_CODE[code - 1] : null;
    if (type == null || in.get(p + 5) != FORMAT || payload < 0) {
      return null;
    }
    BlockKey key =
        new BlockKey(in.getLong(p + 16), in.getLong(p + 24), in.getShort(p + 6) & 0xFFFF);
    ByteBuffer extra = in.slice(p + FIXED, header - FIXED - 4);
    return new LogRecord(
        address,
        type,
        key,
        in.getLong(p + 32),
        in.getLong(p + 40),
        in.getLong(p + 48),
        in.getLong(p + 56),
        in.getLong(p + 64),
        header,
        payload,
        extra);
  }

  /** Length of the header that seems to start here, 0 if none does. */
  static int headerBytes(ByteBuffer in) {
    int p = in.position();
    if (in.remaining() < SMALL_HEADER || in.getInt(p) != MAGIC) {
      return 0;
    }
    int header = in.getInt(p + 8);
    return header < SMALL_HEADER || header > MAX_HEADER || header % 4 != 0 ? 0 : header;
  }

  private static int seal(ByteBuffer header, long disk, long address) {
    CRC32C crc = new CRC32C();
    crc.update(header);
    crc.update(ByteBuffer.allocate(16).putLong(disk).putLong(address).flip());
    return (int) crc.getValue();
  }
}
