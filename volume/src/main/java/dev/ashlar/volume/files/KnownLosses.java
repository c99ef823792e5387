package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.damage.LostBytes;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.log.RangeSet;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Remembers the lost ranges that reads have found in one version of a file. Salvaging asks for each
 * lost block, which would otherwise take several requests. Thread-safe.
 */
final class KnownLosses {
  private static final long WINDOW_BYTES = 32 << 20;

  /** How long a loss is remembered, because disks may come back and data may be repaired. */
  private static final long LIFETIME_NS = 5_000_000_000L;

  private final AshlarFileSystem fs;
  private final World world;
  private final Attr file;
  private final ReentrantLock lock = new ReentrantLock();
  private final RangeSet lost = new RangeSet();

  /** The extents around the last loss. */
  private final List<LostPiece> extents = new ArrayList<>();

  private long window = -1;
  private long firstLossNs;
  private volatile boolean any;

  KnownLosses(AshlarFileSystem fs, World world, Attr file) {
    this.fs = fs;
    this.world = world;
    this.file = file;
  }

  boolean overlap(long from, long to) {
    if (!any) {
      return false;
    }
    lock.lock();
    try {
      expire();
      return from < to && lost.overlaps(from, to);
    } finally {
      lock.unlock();
    }
  }

  private void expire() {
    if (any && world.nanoTime() - firstLossNs > LIFETIME_NS) {
      any = false;
      lost.clear();
      extents.clear();
      window = -1;
    }
  }

  /** Notes the losses that a read has found, wherever the file has that chunk nearby. */
  void add(LostBytes found) throws AshlarException {
    lock.lock();
    try {
      expire();
      load(found.inFile().offset() / WINDOW_BYTES);
      for (LostPiece extent : extents) {
        if (extent.chunk() == found.chunk()) {
          extent.within(found.inChunk()).forEach(piece -> lost.add(piece.offset(), piece.end()));
        }
      }
      firstLossNs = any ? firstLossNs : world.nanoTime();
      any = true;
    } finally {
      lock.unlock();
    }
  }

  private void load(long index) throws AshlarException {
    if (index != window) {
      window = -1;
      extents.clear();
      LogExtents.forEach(
          fs,
          file,
          index * WINDOW_BYTES,
          (index + 1) * WINDOW_BYTES,
          (extent, chunk) -> extents.add(LostPiece.of(extent, chunk.place().chunk())));
      window = index;
    }
  }
}
