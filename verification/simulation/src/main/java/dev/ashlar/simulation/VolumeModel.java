package dev.ashlar.simulation;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The changes of each block of a volume. A read may return any change of its block, unless a later
 * one was visible to it. A change is visible to its own connection once it has returned, and to all
 * connections once it was flushed. Times are those of a logical clock.
 */
final class VolumeModel {
  static final int BLOCKS = 1_024;

  private static final long NEVER = Long.MAX_VALUE;

  /** The stamp of a trimmed block, and of one that was never written. */
  private static final long ZEROS = 0;

  /** A write or a trim of whole blocks. */
  final class Change {
    final int first;
    final int count;
    private final Object connection;
    private final long stamp;
    private final long begun = tick();
    private long ended = NEVER;
    private boolean succeeded;
    private long flushed = NEVER;

    private Change(Object connection, int first, int count, boolean trim) {
      this.connection = connection;
      this.first = first;
      this.count = count;
      stamp = trim ? ZEROS : begun;
    }

    ByteBuffer data() {
      ByteBuffer data = ByteBuffer.allocate(count * BLOCK_BYTES);
      for (int block = first; block < first + count; block++) {
        data.put(content(stamp, block));
      }
      return data.flip();
    }

    /** A change that has failed may still take effect, but not after one that begins later. */
    void end(boolean success) {
      ended = tick();
      succeeded = success;
    }

    void flushed() {
      flushed = Math.min(flushed, tick());
    }

    private boolean isVisible(Object reader, long time) {
      return flushed < time || (succeeded && ended < time && connection.equals(reader));
    }
  }

  private final List<List<Change>> changes =
      Stream.<List<Change>>generate(ArrayList::new).limit(BLOCKS).toList();
  private long clock;

  VolumeModel() {
    begin(this, 0, BLOCKS, /* trim= */ true).end(true);
  }

  long tick() {
    return ++clock;
  }

  Change begin(Object connection, int first, int count, boolean trim) {
    Change change = new Change(connection, first, count, trim);
    changes.subList(first, first + count).forEach(ofBlock -> ofBlock.add(change));
    return change;
  }

  /** From now on, the changes that were flushed since a time count as failed. */
  void allowLossSince(long time) {
    changes.stream()
        .flatMap(List::stream)
        .filter(change -> change.flushed >= time)
        .forEach(change -> change.flushed = NEVER);
  }

  private static ByteBuffer content(long stamp, int block) {
    return stamp == ZEROS
        ? ByteBuffer.allocate(BLOCK_BYTES)
        : ByteBuffer.wrap(Content.of(stamp * BLOCKS + block, BLOCK_BYTES)).putLong(0, stamp);
  }

  /** Checks the result of a read that began at the given time. */
  void check(Object connection, long begun, int first, ByteBuffer data) {
    for (int i = 0; i < data.capacity() / BLOCK_BYTES; i++) {
      int block = first + i;
      ByteBuffer found = data.slice(i * BLOCK_BYTES, BLOCK_BYTES);
      long stamp = found.getLong(0);
      if (!found.equals(content(stamp, block))) {
        throw new Violation("Block " + block + " of the volume has bytes that no client wrote");
      }
      long newestVisible =
          changes.get(block).stream()
              .filter(change -> change.isVisible(connection, begun))
              .mapToLong(change -> change.begun)
              .max()
              .orElse(0);
      if (changes.get(block).stream().noneMatch(c -> c.stamp == stamp && c.ended > newestVisible)) {
        throw new Violation(
            "Block %d of the volume has the data of change %d, which change %d has replaced"
                .formatted(block, stamp, newestVisible));
      }
    }
  }
}
