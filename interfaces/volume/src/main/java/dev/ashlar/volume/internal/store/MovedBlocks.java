package dev.ashlar.volume.internal.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.volume.map.Extent;
import java.nio.ByteBuffer;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Tells the blocks that a writer has only moved from those that it has changed, by their content. A
 * log without a store cleans and defragments itself, and goes on for a moment after its first
 * snapshot, until its writer hears of it. Not thread-safe.
 */
final class MovedBlocks {
  /** More than a writer moves in that moment. */
  private static final long SUSPECT_BLOCKS = (256 << 20) / BLOCK_BYTES;

  private final LogLayer earlier;
  private final LogLayer log;

  private MovedBlocks(LogLayer earlier, LogLayer log) {
    this.earlier = earlier;
    this.log = log;
  }

  /** Returns null unless the log has got its store between the two versions. */
  static @Nullable MovedBlocks between(LogLayer earlier, LogLayer log) {
    return !earlier.base().hasStore() && log.base().hasStore()
        ? new MovedBlocks(earlier, log)
        : null;
  }

  /** Whether the blocks of an extent may be a copy of those that the earlier version has. */
  boolean mayInclude(Extent now, Extent old) {
    return now.isMapped()
        && old.isMapped()
        && now.position() >= earlier.blocks()
        && now.position() < earlier.blocks() + SUSPECT_BLOCKS;
  }

  /** The numbers of the blocks of {@code old} that differ. Unreadable ones do. */
  BitSet differing(Extent now, Extent old) throws AshlarException {
    ByteBuffer before = ByteBuffer.allocate(old.count() * BLOCK_BYTES);
    ByteBuffer after = ByteBuffer.allocate(before.capacity());
    boolean readable =
        Calls.attempt(
            () -> {
              earlier.data().read(old.position() * BLOCK_BYTES, before.slice());
              log.data().read(now.position() * BLOCK_BYTES, after.slice());
            },
            ErrorCode.DATA_LOST,
            ErrorCode.DATA_AWAY);
    BitSet differing = new BitSet();
    for (int block = 0; block < old.count(); block++) {
      int at = block * BLOCK_BYTES;
      differing.set(
          block, !readable || !before.slice(at, BLOCK_BYTES).equals(after.slice(at, BLOCK_BYTES)));
    }
    return differing;
  }
}
