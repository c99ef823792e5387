package dev.ashlar.chunkserver.store.index;

import dev.ashlar.chunkserver.store.io.NoSpaceException;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Invariant;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when the index is checkpointed, which bounds the log that recovery must replay. On a full
 * file system a checkpoint is postponed and the disk keeps working. Disk's thread only.
 */
public final class Checkpointer {
  private static final Logger LOG = LoggerFactory.getLogger(Checkpointer.class);

  public static final long INTERVAL_NS = 5_000_000_000L;

  /** A checkpoint stalls a hard disk for several seeks, and with it every stripe on that disk. */
  public static final long BUSY_INTERVAL_NS = 60_000_000_000L;

  private static final long BUSY_SEGMENTS = 4;

  /** Less than this, such as the mark that follows a checkpoint, is not worth another one. */
  private static final int MIN_TAIL_BYTES = 4096;

  private final BlockLog log;
  private final BlockIndex index;

  /** The log position in the last checkpoint. */
  private long position;

  private boolean waiting;
  private long waitingSinceNs;
  private boolean postponed;

  public Checkpointer(BlockLog log, BlockIndex index) {
    this.log = log;
    this.index = index;
  }

  /** Whether a checkpoint will become due without further writes. */
  public boolean waiting() {
    return waiting;
  }

  /** Due after a segment of log (several if busy), a full index buffer, or the interval. */
  public boolean due(long nowNs, boolean busy) {
    int segmentBytes = log.segmentBytes();
    long tailBytes =
        (long) (LogAddress.segment(log.tail()) - LogAddress.segment(position)) * segmentBytes
            + LogAddress.position(log.tail())
            - LogAddress.position(position);
    if (!index.hasBufferedChanges() && tailBytes < MIN_TAIL_BYTES) {
      return false;
    }
    if (!waiting) {
      waiting = true;
      waitingSinceNs = nowNs;
    }
    return nowNs - waitingSinceNs >= (busy && !postponed ? BUSY_INTERVAL_NS : INTERVAL_NS)
        || (!postponed
            && (tailBytes >= (busy ? BUSY_SEGMENTS : 1) * segmentBytes || index.bufferFull()));
  }

  /**
   * Replay needs every segment from the checkpoint's position on, so the checkpoint moves past a
   * segment before that is deleted. If it cannot, the deletion goes ahead to free space, and
   * recovery detects the gap.
   */
  public void beforeDeleting(int segment) throws IOException {
    if (segment >= LogAddress.segment(position)) {
      checkpoint();
    }
  }

  /** Bounds the index buffer while checkpoints are postponed. */
  public void requireBufferSpace() throws AshlarException {
    if (postponed && index.bufferOverfull()) {
      throw new AshlarException(
          ErrorCode.NO_SPACE,
          "Disk "
              + DiskName.id(log.disk())
              + " has no space for its index: remove other files from its file system");
    }
  }

  /** Makes the committed index durable, if there is space. */
  public void checkpoint() throws IOException {
    long next = Math.max(0, index.position(index.committed()));
    // Recovery trusts the log up to this position, and the segments before the last may be gone.
    Invariant.check(
        position <= next && next <= log.synced(),
        () ->
            "A checkpoint at %s is not between the last one at %s and the synced end of the log at %s"
                .formatted(
                    LogAddress.text(next),
                    LogAddress.text(position),
                    LogAddress.text(log.synced())));
    waiting = false;
    try {
      index.checkpoint();
      position = next;
      postponed = false;
    } catch (NoSpaceException e) {
      if (!postponed) {
        LOG.warn(
            "Disk {}: no space for an index checkpoint, will retry; until then a restart takes longer",
            DiskName.id(log.disk()));
      }
      postponed = true;
    }
  }
}
