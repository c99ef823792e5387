package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.LogFile;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Consumer;

/** A sparse file in memory, which shows its own changes and loses those after its last sync. */
final class MemoryFile implements LogFile {
  private final Calls.Action<AshlarException> mayFail;
  private TreeMap<Long, byte[]> blocks = new TreeMap<>();
  private TreeMap<Long, byte[]> synced = new TreeMap<>();
  private final List<Consumer<NavigableMap<Long, byte[]>>> unsynced = new ArrayList<>();
  private long end;
  private long syncedEnd;

  /** The reads that did not continue the previous one. */
  int seeks;

  int readBlocks;
  long writtenBlocks;
  private long head;

  MemoryFile(Calls.Action<AshlarException> mayFail) {
    this.mayFail = mayFail;
  }

  /** What a crash leaves, and what other processes see. */
  MemoryFile committed() {
    MemoryFile copy = new MemoryFile(() -> {});
    copy.blocks = new TreeMap<>(synced);
    copy.synced = new TreeMap<>(synced);
    copy.end = syncedEnd;
    copy.syncedEnd = syncedEnd;
    return copy;
  }

  void crash() {
    blocks = new TreeMap<>(synced);
    end = syncedEnd;
    unsynced.clear();
  }

  NavigableMap<Long, byte[]> syncedBlocks() {
    return synced;
  }

  void share(MemoryFile source, long sourceOffset, long offset, long length)
      throws AshlarException {
    long from = sourceOffset / BLOCK_BYTES;
    source
        .synced
        .subMap(from, from + length / BLOCK_BYTES)
        .forEach((at, block) -> change(map -> map.put(at - from + offset / BLOCK_BYTES, block)));
    end = Math.max(end, offset + length);
    sync();
  }

  @Override
  public long size() {
    return syncedEnd;
  }

  /** No reader may need a hole, so it is not zeros here. */
  @Override
  public void read(long offset, ByteBuffer target) {
    seeks += offset < head || offset > head + BLOCK_BYTES ? 1 : 0;
    head = offset + target.remaining();
    for (long at = offset; target.hasRemaining(); readBlocks++) {
      byte[] block = blocks.get(at / BLOCK_BYTES);
      if (block == null) {
        block = new byte[BLOCK_BYTES];
        Arrays.fill(block, (byte) -1);
      }
      int length = Math.min(target.remaining(), BLOCK_BYTES - (int) (at % BLOCK_BYTES));
      target.put(block, (int) (at % BLOCK_BYTES), length);
      at += length;
    }
  }

  @Override
  public void write(long offset, ByteBuffer source) {
    assertTrue(offset % BLOCK_BYTES == 0 && source.remaining() % BLOCK_BYTES == 0);
    end = Math.max(end, offset + source.remaining());
    for (long at = offset / BLOCK_BYTES; source.hasRemaining(); at++, writtenBlocks++) {
      byte[] block = new byte[BLOCK_BYTES];
      source.get(block);
      long position = at;
      assertNull(blocks.get(position), "a position is written twice");
      change(map -> map.put(position, block));
    }
  }

  @Override
  public void punch(long offset, long length) {
    change(map -> map.subMap(offset / BLOCK_BYTES, (offset + length) / BLOCK_BYTES).clear());
  }

  private void change(Consumer<NavigableMap<Long, byte[]>> change) {
    change.accept(blocks);
    unsynced.add(change);
  }

  @Override
  public void sync() throws AshlarException {
    mayFail.run();
    unsynced.forEach(change -> change.accept(synced));
    unsynced.clear();
    syncedEnd = end;
    mayFail.run();
  }

  @Override
  public void useReserve(boolean allowed) {}
}
