package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.Volume;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Collection;
import java.util.stream.IntStream;

/** The content of a volume as one number for each block, which is 0 for a block without data. */
record Tags(int[] blocks) {
  Tags copy() {
    return new Tags(blocks.clone());
  }

  long bytes() {
    return (long) blocks.length * BLOCK_BYTES;
  }

  /** Writes blocks that differ from all that were written with other numbers. */
  void write(Volume volume, int block, int count, int tag) throws AshlarException {
    ByteBuffer data = ByteBuffer.allocate(count * BLOCK_BYTES);
    for (int i = 0; i < count; i++) {
      data.putInt(i * BLOCK_BYTES, tag).putInt((i + 1) * BLOCK_BYTES - Integer.BYTES, block + i);
    }
    volume.write((long) block * BLOCK_BYTES, data);
    Arrays.fill(blocks, block, block + count, tag);
  }

  /** Changes only the start of a block, so that the rest must come from its earlier content. */
  void patch(Volume volume, int block, int tag) throws AshlarException {
    if (blocks[block] != 0) {
      volume.write((long) block * BLOCK_BYTES, ByteBuffer.allocate(Integer.BYTES).putInt(0, tag));
      blocks[block] = tag;
    }
  }

  void trim(Volume volume, int block, int count) throws AshlarException {
    volume.trim((long) block * BLOCK_BYTES, (long) count * BLOCK_BYTES);
    Arrays.fill(blocks, block, block + count, 0);
  }

  void verify(Volume volume) throws AshlarException {
    ByteBuffer data = ByteBuffer.allocate((int) bytes());
    volume.read(0, data);
    for (int block = 0; block < blocks.length; block++) {
      assertEquals(blocks[block], data.getInt(block * BLOCK_BYTES), "block " + block);
      assertEquals(
          blocks[block] == 0 ? 0 : block, data.getInt((block + 1) * BLOCK_BYTES - Integer.BYTES));
    }
    for (long at = 0; at < bytes(); ) {
      BlockDevice.Allocation run = volume.allocation(at, bytes() - at);
      for (long end = at + run.length(); at < end; at += BLOCK_BYTES) {
        assertEquals(blocks[(int) (at / BLOCK_BYTES)] != 0, run.allocated(), "allocation at " + at);
      }
    }
  }

  /** The number of different blocks in some states. */
  static long distinct(Collection<Tags> states) {
    return states.stream()
        .flatMapToLong(tags ->
            IntStream.range(0, tags.blocks.length)
                .filter(block -> tags.blocks[block] != 0)
                .mapToLong(block -> (long) block << 32 | tags.blocks[block]))
        .distinct()
        .count();
  }
}
