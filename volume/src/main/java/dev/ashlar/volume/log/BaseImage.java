package dev.ashlar.volume.log;

import dev.ashlar.protocol.AshlarException;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * The content of a {@link LogBase}. It has no size, and reads as zeros without data. Thread-safe.
 */
public interface BaseImage {
  /** The image of a log that has all of its content. */
  BaseImage EMPTY =
      new BaseImage() {
        private static final byte[] ZEROS = new byte[64 << 10];

        @Override
        public void read(List<Target> targets) {
          for (Target target : targets) {
            ByteBuffer rest = target.buffer().slice();
            while (rest.hasRemaining()) {
              rest.put(ZEROS, 0, Math.min(ZEROS.length, rest.remaining()));
            }
          }
        }

        @Override
        public Run allocation(long block, long wanted) {
          return new Run(wanted, false);
        }
      };

  /** A buffer for the bytes at an offset of the volume. */
  record Target(long offset, ByteBuffer buffer) {}

  /** A positive number of blocks, for all of which a question has the same answer. */
  record Run(long blocks, boolean answer) {}

  /** Fills the buffers without moving their positions. The targets are in address order. */
  void read(List<Target> targets) throws AshlarException;

  /** Whether a block holds data. The run may end before the answer changes. */
  Run allocation(long block, long wanted) throws AshlarException;

  /**
   * Whether a block may differ from an earlier image. The run may end before the answer changes.
   */
  default Run difference(BaseImage earlier, long block, long wanted) throws AshlarException {
    Run now = allocation(block, wanted);
    return now.answer() ? now : earlier.allocation(block, now.blocks());
  }

  /** The data in the whole store, with that of all snapshots and clones, when it was last read. */
  default long storedBytes() {
    return 0;
  }

  /** Releases memory and outdated versions of the store. Call it about once a second. */
  default void maintain() {}
}
