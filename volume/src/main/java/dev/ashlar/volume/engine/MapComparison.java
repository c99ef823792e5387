package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.map.Extent;
import org.jspecify.annotations.Nullable;

/**
 * Finds the blocks that two read-only volumes, such as two snapshots, store in different places. It
 * compares their maps from blocks to positions, and reads only the pages that differ. A block that
 * has only moved within the store of a volume and its snapshots does not count as changed.
 * Thread-safe.
 *
 * @param before null stands for an empty volume
 * @param commonBytes below this offset, the two logs agree wherever both have data
 */
public record MapComparison(@Nullable Volume before, Volume after, long commonBytes) {
  /** Bytes that are all unchanged, or all changed and either all with or all without data. */
  public record Run(long length, boolean changed, boolean hasData) {}

  /** The run that starts at an offset within {@code after}, cut to a positive length. */
  public Run run(long offset, long length) throws AshlarException {
    long end = Math.ceilDiv(offset + length, BLOCK_BYTES);
    long block = offset / BLOCK_BYTES;
    Run first = step(block, end - block);
    for (Run next = first;
        next.changed == first.changed && next.hasData == first.hasData;
        next = step(block, end - block)) {
      block += next.length / BLOCK_BYTES;
      if (block == end) {
        break;
      }
    }
    return new Run(Math.min(length, block * BLOCK_BYTES - offset), first.changed, first.hasData);
  }

  private Run step(long block, long wanted) throws AshlarException {
    VolumeState later = after.state();
    if (before == null) {
      BaseImage.Run data = later.allocation(block, wanted);
      return new Run(data.blocks() * BLOCK_BYTES, data.answer(), data.answer());
    }
    VolumeState earlier = before.state();
    boolean sameBase = earlier.tail.base().hasSameContent(later.tail.base());
    long shared =
        sameBase ? after.layering().sharedBlocks(before.layering(), block, this::isCommon) : 0;
    if (shared > 0) {
      return new Run(Math.min(shared, wanted) * BLOCK_BYTES, false, false);
    }
    Extent now = later.lookup(block, wanted);
    Extent old = earlier.lookup(block, now.count());
    BaseImage.Run changed;
    if (now.isMapped() || old.isMapped()) {
      boolean same = old.position() == now.position() && isCommon(now.position() + old.count() - 1);
      changed = new BaseImage.Run(old.count(), !same);
    } else if (sameBase && now.isZeroed() == old.isZeroed()) {
      changed = new BaseImage.Run(old.count(), false);
    } else {
      changed = image(later, now).difference(image(earlier, old), block, old.count());
    }
    if (!changed.answer()) {
      return new Run(changed.blocks() * BLOCK_BYTES, false, false);
    }
    BaseImage.Run data = later.allocation(block, changed.blocks());
    return new Run(data.blocks() * BLOCK_BYTES, true, data.answer());
  }

  private static BaseImage image(VolumeState state, Extent withoutData) {
    return withoutData.isZeroed() ? BaseImage.EMPTY : state.image;
  }

  private boolean isCommon(long position) {
    return position >= 0 && position < commonBytes / BLOCK_BYTES;
  }
}
