package dev.ashlar.cli.fsck;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;

/**
 * The blocks of one disk in key order, and which of them files need. Kept in {@link ScratchSpace};
 * for one thread at a time.
 */
final class DiskBlocks {
  // The word offsets of the fields of one block.
  private static final int CHUNK = 0;
  private static final int VERSION = 1;
  private static final int GROUP = 2;
  private static final int EPOCH = 3;
  private static final int LENGTH = 4;
  private static final int ROOT_AND_INDEX = 5;
  private static final int WORDS = 6;

  private final SparseArray words;
  private final IdSet unsealed;
  private final IdSet needed;
  private long size;

  /** The position after the last hit: files mostly refer to chunks in the order of their ids. */
  private long likelyNext;

  DiskBlocks(ScratchSpace scratch) {
    words = new SparseArray(scratch);
    unsealed = new IdSet(scratch);
    needed = new IdSet(scratch);
  }

  /**
   * Appends a block.
   *
   * @throws IllegalArgumentException unless its key is greater than the last one
   */
  void add(BlockEntry e) {
    if (size > 0 && compare(size - 1, e.block()) >= 0) {
      throw new IllegalArgumentException(
          "Blocks are not listed in order: " + e.block() + " after " + key(size - 1));
    }
    long at = size * WORDS;
    words.set(at + CHUNK, e.block().chunk());
    words.set(at + VERSION, e.block().version());
    words.set(at + GROUP, e.group());
    words.set(at + EPOCH, e.epoch());
    words.set(at + LENGTH, e.length());
    words.set(
        at + ROOT_AND_INDEX,
        (long) e.root() << Integer.SIZE | Integer.toUnsignedLong(e.block().index()));
    if (!e.sealed()) {
      unsealed.add(size);
    }
    size++;
  }

  long size() {
    return size;
  }

  /** The position of a block, negative if it is not there. */
  long find(BlockKey block) {
    long low = 0;
    long high = size - 1;
    for (long probe = Math.min(likelyNext, high); low <= high; probe = (low + high) >>> 1) {
      int c = compare(probe, block);
      if (c == 0) {
        likelyNext = probe + 1;
        return probe;
      }
      if (c < 0) {
        low = probe + 1;
      } else {
        high = probe - 1;
      }
    }
    return -1;
  }

  private int compare(long at, BlockKey block) {
    int byChunk = Long.compare(field(at, CHUNK), block.chunk());
    return byChunk != 0 ? byChunk : key(at).compareTo(block);
  }

  private long field(long at, int field) {
    return words.get(at * WORDS + field);
  }

  private BlockKey key(long at) {
    return new BlockKey(field(at, CHUNK), field(at, VERSION), (int) field(at, ROOT_AND_INDEX));
  }

  BlockEntry entry(long at) {
    return new BlockEntry(
        key(at),
        field(at, GROUP),
        field(at, LENGTH),
        (int) (field(at, ROOT_AND_INDEX) >> Integer.SIZE),
        field(at, EPOCH),
        !unsealed.contains(at));
  }

  /** Marks the block at this position as referenced by a file. */
  void markReferenced(long at) {
    needed.add(at);
  }

  /** The first block from {@code at} on that no file is known to need, -1 if there is none. */
  long nextUnreferenced(long at) {
    for (long next = at; next < size; next++) {
      if (!needed.contains(next)) {
        return next;
      }
    }
    return -1;
  }
}
