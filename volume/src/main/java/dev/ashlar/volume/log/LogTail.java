package dev.ashlar.volume.log;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The part of the log that is not durable yet: sealed batches and at most one open batch. Appending
 * assigns the final position at once and does no I/O. Guarded by the volume's lock.
 */
public final class LogTail {
  /** The largest payload that the format allows in a batch. */
  public static final int MAX_BATCH_BLOCKS = 256;

  private final SegmentTable segments;
  private final int segmentFill;
  private final int batchBlocks;
  private final LongSupplier mappedBlocks;
  private final Runnable onBatchFull;
  private final NavigableMap<Long, Batch> batches = new TreeMap<>();
  private final Deque<ByteBuffer> freeBuffers = new ArrayDeque<>();
  private @Nullable Batch open;
  private long lastFooter = -1;
  private long nextStart;
  private long commitBlocks;
  private long lastCommitBlocks;
  private long checkpoint;
  private int batchesSinceCheckpoint;
  private volatile long volumeBytes;
  private volatile LogBase base = LogBase.NONE;

  /**
   * @param segmentFill a segment ends early once it holds about this many blocks
   */
  public LogTail(
      SegmentTable segments,
      int segmentFill,
      int batchBlocks,
      LongSupplier mappedBlocks,
      Runnable onBatchFull) {
    this.segmentFill = segmentFill;
    this.onBatchFull = onBatchFull;
    this.segments = segments;
    this.batchBlocks = batchBlocks;
    this.mappedBlocks = mappedBlocks;
  }

  /** Continues an existing log. */
  public void resumeAfter(Footer last, int replayedBatches) {
    lastFooter = last.position();
    nextStart = lastFooter + 1;
    checkpoint = last.checkpoint();
    volumeBytes = last.volumeBytes();
    batchesSinceCheckpoint = replayedBatches;
  }

  /** The size of the volume. Needs no lock. */
  public long volumeBytes() {
    return volumeBytes;
  }

  public void setVolumeBytes(long bytes) {
    var _ = batchWithRoom(0);
    volumeBytes = bytes;
  }

  /** The content that the log changes. Needs no lock. */
  public LogBase base() {
    return base;
  }

  /** Sets the base of the following batches. */
  public void setBase(LogBase next) {
    seal();
    base = next;
  }

  /** The start of the batch in which the latest manifest begins. */
  public long checkpoint() {
    return checkpoint;
  }

  public int batchesSinceCheckpoint() {
    return batchesSinceCheckpoint;
  }

  /** The position after the last appended block. */
  public long end() {
    return open == null ? lastFooter + 1 : open.end() + 1;
  }

  public long bufferedBytes() {
    return (long) batches.size() * batchBlocks * BLOCK_BYTES;
  }

  /** Prepares to append {@code wanted} blocks, and returns how many fit into one entry. */
  public int reserve(int wanted) {
    int blocks = Math.min(wanted, batchBlocks);
    var _ = batchWithRoom(blocks);
    return blocks;
  }

  /** Appends an entry with its payload and returns the position of the payload. */
  public long append(LogEntry entry, ByteBuffer payload) {
    Batch batch = batchWithRoom(entry.payloadBlocks());
    long position = batch.end();
    batch.entries.add(entry);
    batch.put(payload);
    segments.extendThrough(batch.end());
    return position;
  }

  /**
   * Completes a checkpoint: appends the manifest and schedules the punching of dead segments, which
   * no recovery needs once the manifest is durable.
   *
   * @param manifest the root of the map; the segment table is added to it
   */
  public void appendManifest(NumberList manifest) {
    long start = batchWithRoom(1).start;
    List<Long> dead = segments.removeDead();
    segments.encode(manifest);
    ByteBuffer bytes = manifest.encode();
    Batch batch;
    do {
      batch = batchWithRoom(1);
      int blocks = Math.min(bytes.remaining() / BLOCK_BYTES, batchBlocks - batch.blocks());
      var _ =
          append(
              new LogEntry(LogEntry.Kind.MANIFEST, 0, 0, blocks),
              bytes.slice(bytes.position(), blocks * BLOCK_BYTES));
      bytes.position(bytes.position() + blocks * BLOCK_BYTES);
    } while (bytes.hasRemaining());
    batch.punches = dead;
    checkpoint = start;
    seal();
    batchesSinceCheckpoint = 0;
  }

  /** Makes the next batch start a new segment, at or after {@code position}. */
  public void startSegmentFrom(long position) {
    seal();
    nextStart = segments.segmentOf(Math.max(nextStart, position) + segments.segmentBlocks() - 1);
  }

  /** Copies the part of one entry's payload at a byte offset, if it is still in memory. */
  public boolean read(long offset, ByteBuffer target) {
    Map.Entry<Long, Batch> found = batches.floorEntry(offset / BLOCK_BYTES);
    if (found == null) {
      return false;
    }
    Batch batch = found.getValue();
    target.put(batch.bytes.slice((int) (offset - batch.start * BLOCK_BYTES), target.remaining()));
    return true;
  }

  /** Drops the buffers that are kept for reuse. */
  public void releaseSpareBuffers() {
    freeBuffers.clear();
  }

  Batch batchWithRoom(int blocks) {
    Batch batch = open;
    if (batch != null
        && batch.blocks() + blocks <= batchBlocks
        && batch.entries.size() < Footer.maxEntries(base.hasStore())) {
      return batch;
    }
    if (batch != null) {
      seal();
      onBatchFull.run();
    }
    long filled = nextStart - segments.segmentOf(nextStart);
    if (filled + batchBlocks >= segments.segmentBlocks()
        || filled + batchBlocks / 2 >= segmentFill) {
      startSegmentFrom(nextStart);
    }
    ByteBuffer free = freeBuffers.poll();
    batch = new Batch(nextStart, free != null ? free.clear() : ByteBuffer.allocate(0), batchBlocks);
    batches.put(batch.start, batch);
    segments.extendThrough(batch.start);
    open = batch;
    return batch;
  }

  /** Notes blocks that a client has appended, as opposed to the cleaner. */
  public void noteWrite(int blocks) {
    commitBlocks += blocks;
  }

  /**
   * Call when the batches of a commit are complete. After a large commit, it ends the segment early
   * unless another such commit fits, because crossing the end takes two commits. Cleaning must not
   * cause that: it could separate each copy from its checkpoint, and so create garbage without end.
   */
  void commitFormed() {
    if (commitBlocks == 0 || open != null) {
      return;
    }
    long blocks = Math.max(commitBlocks, lastCommitBlocks);
    lastCommitBlocks = commitBlocks;
    commitBlocks = 0;
    int capacity = Math.min(segmentFill, segments.segmentBlocks());
    long room = capacity - nextStart % segments.segmentBlocks();
    if (blocks > batchBlocks && blocks <= capacity / 2 && blocks + batchBlocks / 2 >= room) {
      startSegmentFrom(nextStart);
    }
  }

  void sealIfFull() {
    if (open != null && open.blocks() == batchBlocks) {
      seal();
    }
  }

  void seal() {
    Batch batch = open;
    if (batch == null) {
      return;
    }
    Footer footer =
        new Footer(
            segments.segmentBlocks(),
            batch.end(),
            lastFooter,
            checkpoint,
            volumeBytes,
            mappedBlocks.getAsLong(),
            segments.totalWritten(),
            batch.entries);
    batch.put(ByteBuffer.wrap(footer.encode(base)));
    lastFooter = footer.position();
    nextStart = batch.end();
    batchesSinceCheckpoint++;
    open = null;
  }

  /** The first sealed batch that starts at or after {@code position}. */
  @Nullable Batch sealedFrom(long position) {
    Map.Entry<Long, Batch> found = batches.ceilingEntry(position);
    return found == null || found.getKey() > lastFooter ? null : found.getValue();
  }

  /** Drops the batches before {@code position}, which are durable. */
  void dropBefore(long position, long maxFreeBytes) {
    Map<Long, Batch> durable = batches.headMap(position);
    for (Batch batch : durable.values()) {
      if ((freeBuffers.size() + 1L) * batchBlocks * BLOCK_BYTES < maxFreeBytes) {
        freeBuffers.push(batch.bytes);
      }
    }
    durable.clear();
  }
}
