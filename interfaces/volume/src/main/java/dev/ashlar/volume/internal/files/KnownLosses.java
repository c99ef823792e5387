package dev.ashlar.volume.internal.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.volume.log.RangeSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.IntStream;

/**
 * Caches the ranges of one version of a volume's log that the masters know to be lost, so that
 * reads of them fail at once. The client would retry each for seconds. Thread-safe.
 */
public final class KnownLosses {
  private static final long WINDOW_BYTES = 32 << 20;

  /** How long a known loss is cached, because disks may come back. */
  private static final long LIFETIME_NS = 5_000_000_000L;

  private final AshlarFileSystem fs;
  private final World world;
  private final Attr file;
  private final ReentrantLock lock = new ReentrantLock();
  private final Map<Long, RangeSet> windows = new HashMap<>();
  private final Set<Long> failedChunks;
  private long loadedNs;

  KnownLosses(AshlarFileSystem fs, World world, Attr file, Set<Long> failedChunks) {
    this.failedChunks = failedChunks;
    this.fs = fs;
    this.world = world;
    this.file = file;
    loadedNs = world.nanoTime();
  }

  boolean overlap(long from, long to) throws AshlarException {
    lock.lock();
    try {
      if (world.nanoTime() - loadedNs > LIFETIME_NS) {
        windows.clear();
        loadedNs = world.nanoTime();
      }
      RangeSet lost = windows.get(from / WINDOW_BYTES);
      return (lost != null ? lost : load(from / WINDOW_BYTES)).overlaps(from, to);
    } finally {
      lock.unlock();
    }
  }

  /**
   * Notes that a read has failed with DATA_LOST, which may also have reported further losses to the
   * masters.
   */
  void noteFailure(long from, long to) throws AshlarException {
    lock.lock();
    try {
      LogExtents.forEach(fs, file, from, to, (_, chunk) -> failedChunks.add(chunk.place().chunk()));
      windows.clear();
    } finally {
      lock.unlock();
    }
  }

  /** Notes a chunk that a check has already found to be lost. */
  void noteLost(long chunk) {
    lock.lock();
    try {
      failedChunks.add(chunk);
      windows.clear();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Returns a chunk's recorded locations once a read of it has failed. Normal locations also
   * include disks that only might have a missing block.
   */
  private ExtentReply.Chunk withoutGuesses(ExtentReply.Chunk chunk) {
    try {
      ChunkPlace place = chunk.place();
      return failedChunks.contains(place.chunk())
          ? fs.admin().inspectChunk(place.group(), place.chunk())
          : chunk;
    } catch (AshlarException e) {
      return chunk; // reads then find out the slow way
    }
  }

  private RangeSet load(long index) throws AshlarException {
    RangeSet found = new RangeSet();
    LogExtents.forEach(
        fs,
        file,
        index * WINDOW_BYTES,
        (index + 1) * WINDOW_BYTES,
        (extent, chunk) -> addLostCells(extent, withoutGuesses(chunk), found));
    windows.put(index, found);
    return found;
  }

  static void addLostCells(ExtentReply.Extent extent, ExtentReply.Chunk chunk, RangeSet found) {
    Policy policy = Policy.parse(chunk.policy());
    ChunkPlace place = chunk.place();
    // Blocks differ in length, and a read decodes whole slices.
    long lostRows =
        IntStream.range(0, policy.width())
            .filter(i -> !place.blocks().get(i).exists())
            .mapToObj(i -> BlockLayout.blockLength(policy, place.storedLength(), i))
            .sorted(Comparator.reverseOrder())
            .skip(policy.m())
            .findFirst()
            .map(length -> (long) BlockLayout.slices(length) * BlockLayout.SLICE_BYTES)
            .orElse(0L);
    long shift = extent.offset() - extent.chunkOffset();
    long end = extent.chunkOffset() + extent.length();
    for (long at = extent.chunkOffset(); at < end; ) {
      long cell = at / policy.cellBytes();
      long next = Math.min(end, (cell + 1) * policy.cellBytes());
      long row = cell / policy.k() * policy.cellBytes() + at % policy.cellBytes();
      if (!place.blocks().get((int) (cell % policy.k())).exists()) {
        found.add(at + shift, Math.min(next, at + lostRows - row) + shift);
      }
      at = next;
    }
  }
}
