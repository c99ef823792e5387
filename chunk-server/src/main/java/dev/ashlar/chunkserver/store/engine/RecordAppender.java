package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.ExtentLists;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.chunkserver.store.log.LogRecord;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Invariant;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Encodes log records, appends them and accounts for their space. Disk's thread only. */
final class RecordAppender {
  private static final Logger LOG = LoggerFactory.getLogger(RecordAppender.class);

  /** The maximum number of tombstones in one append. */
  static final int MAX_TOMBSTONES = 512;

  private static final int TOMBSTONE_BYTES = LogRecord.align(LogRecord.SMALL_HEADER);

  private final BlockLog log;
  private final SpaceMap space;
  private final ByteBuffer scratch =
      ByteBuffer.allocateDirect(
          Math.max(LogRecord.MAX_HEADER + 64, MAX_TOMBSTONES * TOMBSTONE_BYTES));

  RecordAppender(BlockLog log, SpaceMap space) {
    this.log = log;
    this.space = space;
  }

  /** Appends a data record and returns the address of its payload. */
  long appendData(
      BlockKey key,
      long epoch,
      long group,
      long offset,
      int[] crcs,
      int bytes,
      ByteBuffer... payload)
      throws IOException {
    long address =
        log.place(
            LogRecord.SMALL_HEADER + 4 * crcs.length + LogRecord.maxPadding(bytes) + bytes + 8);
    int start =
        LogRecord.begin(
            scratch.clear(), LogRecord.Type.DATA, key, epoch, group, log.synced(), offset, 0);
    for (int crc : crcs) {
      scratch.putInt(crc);
    }
    LogRecord.alignPayload(scratch, start, bytes, address);
    LogRecord.end(scratch, start, bytes, log.disk(), address);
    int header = scratch.flip().remaining();
    ByteBuffer[] parts = new ByteBuffer[payload.length + 1];
    parts[0] = scratch;
    System.arraycopy(payload, 0, parts, 1, payload.length);
    append(parts);
    Extent added = new Extent(address + header, bytes);
    space.live(added, 1);
    return added.address();
  }

  /** Appends a seal record and returns the row with its updated range of seal segments. */
  BlockRow appendSeal(BlockRow row) throws IOException {
    int placed = ExtentLists.bytes(row.extents());
    Invariant.check(
        placed == row.length(),
        () ->
            "%s has %d bytes, but is to be sealed with extents of %d bytes"
                .formatted(row.key(), row.length(), placed));
    long address = log.place(LogRecord.FIXED + row.bodyBytes() + 8);
    int segment = LogAddress.segment(address);
    BlockRow sealed = row.sealed(row.sealFrom() == 0 ? segment : row.sealFrom(), segment);
    int start =
        LogRecord.begin(
            scratch.clear(),
            LogRecord.Type.SEAL,
            row.key(),
            row.epoch(),
            row.group(),
            log.synced(),
            0,
            0);
    sealed.encodeBody(scratch);
    LogRecord.end(scratch, start, 0, log.disk(), address);
    append(scratch.flip());
    return sealed;
  }

  /** Appends a record that consists of a header only: a tombstone, a fence or a mark. */
  void appendSmall(LogRecord.Type type, BlockKey key, long epoch, long group, long a, long b)
      throws IOException {
    long address = log.place(TOMBSTONE_BYTES);
    scratch.clear();
    putSmall(address, type, key, epoch, group, a, b);
    append(scratch.flip());
  }

  private void putSmall(
      long address, LogRecord.Type type, BlockKey key, long epoch, long group, long a, long b) {
    int start = LogRecord.begin(scratch, type, key, epoch, group, log.synced(), a, b);
    LogRecord.end(scratch, start, 0, log.disk(), address);
  }

  /** Appends tombstones for up to {@link #MAX_TOMBSTONES} blocks in one write. */
  void appendTombstones(List<BlockRow> rows) throws IOException {
    long address = log.place(rows.size() * TOMBSTONE_BYTES);
    scratch.clear();
    for (int i = 0; i < rows.size(); i++) {
      BlockRow row = rows.get(i);
      scratch.position(i * TOMBSTONE_BYTES);
      putSmall(
          address + scratch.position(),
          LogRecord.Type.TOMBSTONE,
          row.key(),
          row.epoch(),
          row.group(),
          row.sealFrom(),
          row.sealTo());
      while (scratch.position() < (i + 1) * TOMBSTONE_BYTES) {
        scratch.put((byte) 0);
      }
    }
    append(scratch.flip());
  }

  /** Appends a sync mark if the whole log is synced. Skips it without a descriptor or space. */
  void tryAppendMark() throws IOException {
    try {
      if (log.synced() == log.tail() && log.tail() > 0) {
        appendSmall(LogRecord.Type.MARK, LogRecord.NO_BLOCK, 0, 0, 0, 0);
        log.flush();
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.RETRY && e.code() != ErrorCode.NO_SPACE) {
        throw e;
      }
      LOG.debug("Disk {}: sync mark postponed", DiskName.id(log.disk()), e);
    }
  }

  private void append(ByteBuffer... parts) throws IOException {
    long before = LogAddress.position(log.tail());
    log.append(parts);
    int segment = LogAddress.segment(log.tail());
    space.allocated(segment, space.allocated(segment) + LogAddress.position(log.tail()) - before);
  }
}
