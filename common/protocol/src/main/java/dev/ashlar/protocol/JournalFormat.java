package dev.ashlar.protocol;

import java.util.List;

/**
 * How an fsync journal is stored on chunk servers. Its id is a chunk id, and record n is the sealed
 * block with index n on every replica. Block 0 fences the writer.
 */
public final class JournalFormat {
  /** The placement group in the blocks and tokens of journals. No real group has this id. */
  public static final long GROUP = 0;

  public static final long VERSION = 1;

  /** The epoch of the leader's tokens, above that of every writer. */
  public static final long FENCE_EPOCH = Long.MAX_VALUE;

  public static final int MAX_RECORDS = 1_024;

  /** Encoded bytes of all records. Their data fits into one block and one request. */
  public static final int MAX_BYTES = 4 << 20;

  /** Ranges of all records. They fit into one commit. */
  public static final int MAX_RANGES = 16_384;

  /** Encoded bytes of one record. */
  public static final int MAX_RECORD_BYTES = 272 << 10;

  /** Replaces {@link #MAX_BYTES} in a journal that was opened as one on SSDs. */
  public static final int MAX_SSD_BYTES = 64 << 20;

  /** Replaces {@link #MAX_RECORD_BYTES} in such a journal. */
  public static final int MAX_SSD_RECORD_BYTES = 4 << 20;

  /** Bytes at a file offset. */
  public record Write(long offset, byte[] bytes) {}

  /** The content of a record: the writes of one fsync, and the file's size and time after them. */
  public record Entry(long size, long modifiedNs, List<Write> writes) {}

  private JournalFormat() {}

  public static int maxBytes(boolean ssd) {
    return ssd ? MAX_SSD_BYTES : MAX_BYTES;
  }

  public static int maxRecordBytes(boolean ssd) {
    return ssd ? MAX_SSD_RECORD_BYTES : MAX_RECORD_BYTES;
  }

  public static BlockKey block(long journal, int record) {
    return new BlockKey(journal, VERSION, record);
  }
}
