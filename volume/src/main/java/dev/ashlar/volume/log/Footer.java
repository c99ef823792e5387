package dev.ashlar.volume.log;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The last block of a batch. Every committed log ends with a footer, so recovery starts at the end
 * of the file and follows {@code previous} back to the checkpoint.
 *
 * <pre>
 * "ASHLRVOL" | u16 version | u16 entries | u32 segmentBlocks | u64 position | i64 previous
 * | u64 checkpoint | u64 volumeBytes | u64 mappedBlocks | u64 logBlocks | entries | zeros | CRC32C
 * </pre>
 *
 * <p>Version 2 has a {@link LogBase} directly before the checksum.
 *
 * @param position where this footer is; the payloads of its entries lie directly before it
 * @param previous position of the preceding footer, or -1
 * @param checkpoint start of the batch in which the latest complete manifest begins. A manifest
 *     holds the location of the block map's root and the segment table
 * @param mappedBlocks volume blocks that hold data
 * @param logBlocks blocks of the log that have not been punched out
 */
public record Footer(
    int segmentBlocks,
    long position,
    long previous,
    long checkpoint,
    long volumeBytes,
    long mappedBlocks,
    long logBlocks,
    List<LogEntry> entries) {
  private static final long MAGIC = 0x4153484c52564f4cL;
  private static final short WITHOUT_STORE = 1;
  private static final short VERSION = 2;
  private static final int FIXED_BYTES = 64;
  private static final int CRC_OFFSET = BLOCK_BYTES - Integer.BYTES;
  private static final int BASE_OFFSET = CRC_OFFSET - LogBase.BYTES;

  static int maxEntries(boolean hasStore) {
    return ((hasStore ? BASE_OFFSET : CRC_OFFSET) - FIXED_BYTES) / LogEntry.BYTES;
  }

  /** The position of the first block of the batch. */
  public long start() {
    return position - entries.stream().mapToLong(LogEntry::payloadBlocks).sum();
  }

  /** Whether the batch ends with a manifest, as the last one of a detached volume does. */
  public boolean endsCheckpoint() {
    return !entries.isEmpty() && entries.getLast().kind() == LogEntry.Kind.MANIFEST;
  }

  byte[] encode(LogBase base) {
    byte[] bytes = new byte[BLOCK_BYTES];
    ByteBuffer out = ByteBuffer.wrap(bytes);
    out.putLong(MAGIC)
        .putShort(base.hasStore() ? VERSION : WITHOUT_STORE)
        .putShort((short) entries.size())
        .putInt(segmentBlocks);
    out.putLong(position).putLong(previous).putLong(checkpoint);
    out.putLong(volumeBytes).putLong(mappedBlocks).putLong(logBlocks);
    entries.forEach(entry -> entry.encode(out));
    if (base.hasStore()) {
      base.encode(out.position(BASE_OFFSET));
    }
    out.putInt(CRC_OFFSET, checksum(out));
    return bytes;
  }

  /** Reads the footer at the end of a log. */
  public static Footer readLast(LogSource log) throws AshlarException {
    long size = log.size();
    if (size == 0 || size % BLOCK_BYTES != 0) {
      throw Blocks.corrupt("footer", size / BLOCK_BYTES);
    }
    return read(log, size / BLOCK_BYTES - 1);
  }

  public static Footer read(LogSource log, long position) throws AshlarException {
    ByteBuffer block = ByteBuffer.allocate(BLOCK_BYTES);
    log.read(position * BLOCK_BYTES, block);
    return decode(block.flip(), position);
  }

  /** Decodes a buffer of exactly one block that was read from {@code position}. */
  public static Footer decode(ByteBuffer in, long position) throws AshlarException {
    if (in.getLong() != MAGIC || in.getInt(CRC_OFFSET) != checksum(in)) {
      throw Blocks.corrupt("footer", position);
    }
    int version = in.getChar();
    if (version != VERSION && version != WITHOUT_STORE) {
      throw new AshlarException(
          ErrorCode.UNSUPPORTED_VERSION,
          "The volume log has format "
              + version
              + " but this program reads format "
              + VERSION
              + "; use a newer Ashlar");
    }
    int count = in.getChar();
    if (count > maxEntries(version == VERSION)) {
      throw Blocks.corrupt("footer", position);
    }
    ByteBuffer encoded = in.slice(FIXED_BYTES, count * LogEntry.BYTES);
    List<LogEntry> entries = new ArrayList<>(count);
    while (encoded.hasRemaining()) {
      entries.add(LogEntry.decode(encoded, position));
    }
    Footer footer =
        new Footer(
            in.getInt(),
            in.getLong(),
            in.getLong(),
            in.getLong(),
            in.getLong(),
            in.getLong(),
            in.getLong(),
            entries);
    if (footer.position != position
        || footer.previous >= footer.start()
        || footer.segmentBlocks <= 0) {
      throw Blocks.corrupt("footer", position);
    }
    return footer;
  }

  /** Reads the base that the footer at a position names. */
  public static LogBase readBase(LogSource log, long position) throws AshlarException {
    ByteBuffer block = ByteBuffer.allocate(BLOCK_BYTES);
    log.read(position * BLOCK_BYTES, block);
    var _ = decode(block.flip(), position);
    return block.getChar(Long.BYTES) == VERSION
        ? LogBase.decode(block.position(BASE_OFFSET))
        : LogBase.NONE;
  }

  private static int checksum(ByteBuffer block) {
    return Checksums.crc(block.slice(0, CRC_OFFSET));
  }
}
