package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.ExtentLists;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A block that is being written and not yet sealed. It is tracked only in memory and lost at a
 * restart. The disk's thread modifies it; other threads read {@link #length} and {@link #crcs}.
 */
final class StagedBlock {
  final BlockKey key;
  final long group;

  /** The writer's lease epoch; 0 for a rebuild. */
  final long epoch;

  /** The version whose first {@link #keep} bytes this block shares, 0 for none. */
  final long base;

  final int keep;
  private final List<Extent> extents = new ArrayList<>();
  private int[] crcs = new int[8];
  private int length;

  StagedBlock(BlockKey key, long group, long epoch, long base, int keep) {
    this.key = key;
    this.group = group;
    this.epoch = epoch;
    this.base = base;
    this.keep = keep;
  }

  /** Shares the first {@code keep} bytes of a sealed version. */
  synchronized void share(BlockRow from) {
    extents.addAll(ExtentLists.prefix(from.extents(), keep));
    crcs = Arrays.copyOf(from.crcs(), Math.max(8, BlockLayout.slices(keep)));
    length = keep;
  }

  /** Accepts further bytes, whose extent may be added later. */
  synchronized void grow(int bytes, int[] slices) {
    int sliceCount = BlockLayout.slices(length);
    if (sliceCount + slices.length > crcs.length) {
      crcs = Arrays.copyOf(crcs, Math.max(crcs.length * 2, sliceCount + slices.length));
    }
    System.arraycopy(slices, 0, crcs, sliceCount, slices.length);
    length += bytes;
  }

  synchronized void addExtent(long address, int bytes) {
    extents.add(new Extent(address, bytes));
  }

  synchronized int length() {
    return length;
  }

  synchronized int[] crcs() {
    return Arrays.copyOf(crcs, BlockLayout.slices(length));
  }

  synchronized List<Extent> extents() {
    return List.copyOf(extents);
  }

  /** Replaces the extents after compaction has moved the bytes. */
  synchronized void place(List<Extent> moved) {
    extents.clear();
    extents.addAll(moved);
  }

  /** The index row for sealing this block, with the seal's segment range still unset (0). */
  synchronized BlockRow row() {
    int[] sliceCrcs = crcs();
    return new BlockRow(
        key,
        group,
        epoch,
        base,
        keep,
        length,
        Checksums.root(sliceCrcs, sliceCrcs.length, length),
        0,
        0,
        List.copyOf(extents),
        sliceCrcs);
  }

  BlockEntry entry() {
    return new BlockEntry(key, group, length(), 0, epoch, false);
  }
}
