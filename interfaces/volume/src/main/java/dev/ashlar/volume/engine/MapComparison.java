package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.map.BlockMap;
import dev.ashlar.volume.map.Extent;
import org.jspecify.annotations.Nullable;

/**
 * Finds the blocks that two read-only volumes store in different places. It reads only the map
 * pages that differ. A block that the cleaner has moved counts as changed. Thread-safe.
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
    long shared = before == null ? 0 : sharedBlocks(before.state(), after.state(), block);
    if (shared > 0) {
      return new Run(Math.min(shared, wanted) * BLOCK_BYTES, false, false);
    }
    Extent now = after.state().lookup(block, wanted);
    Extent old =
        before == null
            ? new Extent(Extent.UNMAPPED, now.count())
            : before.state().lookup(block, now.count());
    boolean changed =
        old.position() != now.position()
            || (now.isMapped() && !isCommon(now.position() + old.count() - 1));
    return new Run((long) old.count() * BLOCK_BYTES, changed, changed && now.isMapped());
  }

  /** How many blocks from this one on lie below one page that both maps have. */
  private long sharedBlocks(VolumeState one, VolumeState other, long block) throws AshlarException {
    for (int level = Math.min(one.locked(one.map::height), other.locked(other.map::height)) - 1;
        level >= 0;
        level--) {
      BlockMap.StoredPage a = page(one, block, level);
      BlockMap.StoredPage b = page(other, block, level);
      if (a.position() == b.position() && isCommon(a.position())) {
        return Math.min(a.endBlock(), b.endBlock()) - block;
      }
    }
    return 0;
  }

  private static BlockMap.StoredPage page(VolumeState state, long block, int level)
      throws AshlarException {
    return state.locked(() -> state.map.storedPage(block, level));
  }

  private boolean isCommon(long position) {
    return position >= 0 && position < commonBytes / BLOCK_BYTES;
  }
}
