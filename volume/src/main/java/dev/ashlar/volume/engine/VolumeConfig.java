package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.World;
import dev.ashlar.volume.log.LogTail;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/**
 * The geometry and resources of an open volume. Tests shrink the geometry.
 *
 * @param segmentBlocks the unit of cleaning in a new log; an existing log records its own
 * @param batchBlocks the largest payload of a batch
 * @param pageRows the maximum number of rows in a map page
 * @param replayBatches batches after which a checkpoint is due, which bounds the time to attach
 * @param memoryBytes for buffered writes, cached map pages and read-ahead; may change while the
 *     volume is open
 * @param reserveBytes how much can still be appended once the cluster is full; buffered writes and
 *     the copies of the cleaner must fit into it
 * @param clock monotonic, in nanoseconds
 * @param readers runs the read-ahead
 * @param onBatchFull signals, without blocking, that {@link Volume#writeBehind} has work
 */
public record VolumeConfig(
    int segmentBlocks,
    int batchBlocks,
    int pageRows,
    int replayBatches,
    LongSupplier memoryBytes,
    long reserveBytes,
    LongSupplier clock,
    Executor readers,
    Runnable onBatchFull) {
  /** Memory for the buffered writes and cached map pages of a process. */
  public static final long DEFAULT_MEMORY_BYTES = 160L << 20;

  /** Enough to go on accepting writes while a whole segment is committed. */
  private static final long MAX_BUFFER_BYTES = 48L << 20;

  /** Segments of 32 MiB, batches of 1 MiB and pages of about one block. */
  public static VolumeConfig standard(
      World world, long reserveBytes, LongSupplier memoryBytes, Runnable onBatchFull) {
    return new VolumeConfig(
        8192,
        LogTail.MAX_BATCH_BLOCKS,
        512,
        1024,
        memoryBytes,
        reserveBytes,
        world::nanoTime,
        task -> world.startLight("volume-read", task),
        onBatchFull);
  }

  /** For a volume that a command or a job opens briefly, and that needs no reserve. */
  public static VolumeConfig offline(World world, long memoryBytes) {
    return standard(world, 0, () -> memoryBytes, () -> {});
  }

  long bufferBytes() {
    return Math.clamp(
        Math.min(memoryBytes.getAsLong() / 2, reserveBytes / 8),
        (long) batchBlocks * BLOCK_BYTES,
        MAX_BUFFER_BYTES);
  }

  long mapBytes() {
    long total = memoryBytes.getAsLong();
    return Math.max(total - bufferBytes(), total / 2);
  }
}
