package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.protocol.internal.WriteTuning;
import dev.ashlar.protocol.rpc.PayloadPool;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Keeps concurrent writers from interleaving their blocks on a hard disk, where each piece would
 * later cost a seek. One block at a time goes straight to the log. The pieces of the others wait in
 * memory until they form a long run, or their block is sealed. Disk's thread only.
 */
final class WriteCoalescer implements AutoCloseable {
  /** A seek takes about a quarter of the time to read such a run. */
  private static final int RUN_BYTES = 4 << 20;

  static final int MAX_BYTES = 24 << 20;

  private record Piece(long offset, int[] crcs, ByteBuf bytes) {}

  private final RecordAppender appender;
  private final int maxBytes;
  private final Map<StagedBlock, Deque<Piece>> buffered = new HashMap<>();
  private int bufferedBytes;

  /** The unsealed block whose run is at the end of the log. */
  private @Nullable StagedBlock current;

  WriteCoalescer(RecordAppender appender, boolean hardDisk) {
    this.appender = appender;
    maxBytes = hardDisk && WriteTuning.COALESCING.isOn() ? MAX_BYTES : 0;
  }

  /** The bytes that are not in the log yet. */
  int bufferedBytes() {
    return bufferedBytes;
  }

  /**
   * Adds a piece to a block.
   *
   * @param last whether the seal follows at once
   */
  void write(StagedBlock block, int[] crcs, int bytes, boolean last, ByteBuffer... payload)
      throws IOException {
    if (last || !canBuffer(block, bytes)) {
      flush(block);
      append(block, block.length(), crcs, bytes, payload);
      current = last ? current : block;
    } else {
      ByteBuf copy = PayloadPool.buffer(bytes);
      Arrays.stream(payload).forEach(copy::writeBytes);
      buffered
          .computeIfAbsent(block, _ -> new ArrayDeque<>())
          .add(new Piece(block.length(), crcs, copy));
      bufferedBytes += bytes;
      WriteTuning.COALESCING.count(bytes);
    }
    block.grow(bytes, crcs);
  }

  private boolean canBuffer(StagedBlock block, int bytes) {
    Deque<Piece> pieces = buffered.get(block);
    long run = bytes + (pieces == null ? 0 : block.length() - pieces.getFirst().offset);
    return current != null
        && current != block
        && run < RUN_BYTES
        && bufferedBytes + bytes <= maxBytes;
  }

  /** Appends the buffered pieces of a block. After a failure, the rest of them stay buffered. */
  void flush(StagedBlock block) throws IOException {
    for (Deque<Piece> pieces = buffered.get(block); pieces != null && !pieces.isEmpty(); ) {
      Piece piece = pieces.getFirst();
      append(block, piece.offset, piece.crcs, piece.bytes.readableBytes(), piece.bytes.nioBuffer());
      release(pieces.removeFirst());
    }
    buffered.remove(block);
  }

  private void append(StagedBlock block, long offset, int[] crcs, int bytes, ByteBuffer... payload)
      throws IOException {
    block.addExtent(
        appender.appendData(block.key, block.epoch, block.group, offset, crcs, bytes, payload),
        bytes);
  }

  /** Ends a block that is sealed or discarded. */
  void forget(StagedBlock block) {
    Optional.ofNullable(buffered.remove(block)).ifPresent(pieces -> pieces.forEach(this::release));
    current = current == block ? null : current;
  }

  private void release(Piece piece) {
    bufferedBytes -= piece.bytes.readableBytes();
    piece.bytes.release();
  }

  @Override
  public void close() {
    List.copyOf(buffered.keySet()).forEach(this::forget);
  }
}
