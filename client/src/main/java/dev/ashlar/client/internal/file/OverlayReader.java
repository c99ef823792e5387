package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.buffer.RangeMap;
import dev.ashlar.client.internal.buffer.WriteBuffer;
import dev.ashlar.client.internal.read.ByteRange;
import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.read.ExtentSource;
import dev.ashlar.client.internal.read.Ranges;
import dev.ashlar.client.internal.read.ScatterRead;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalInt;
import java.util.Set;

/**
 * Reads a file as its writer sees it: pending changes over the committed extents. Reads hold no
 * lock during I/O; one that overlaps a concurrent change is detected and must be repeated.
 */
final class OverlayReader {
  private final ClientServices services;
  private final String name;
  private final PendingChanges pending;
  private final ExtentSource committed;

  /** Reads in progress that no change has overlapped. Guarded by the monitor of {@code pending}. */
  private final Set<Read> valid = new HashSet<>();

  private boolean suspended;

  OverlayReader(
      ClientServices services, String name, PendingChanges pending, ExtentSource committed) {
    this.services = services;
    this.name = name;
    this.pending = pending;
    this.committed = committed;
  }

  /** Invalidates reads of a range. Call it in one critical section with the change. */
  void invalidate(long from, long to) {
    synchronized (pending) {
      valid.removeIf(read -> read.from < to && from < read.to);
    }
  }

  /** While suspended, no read succeeds. */
  void suspend(boolean on) {
    synchronized (pending) {
      suspended = on;
      valid.clear();
    }
  }

  /** The number of bytes read, -1 at the end of the file, or empty if a change interfered. */
  OptionalInt tryRead(long offset, ByteBuffer target) throws AshlarException {
    int start = target.position();
    if (!tryRead(new long[] {offset}, new ByteBuffer[] {target})) {
      return OptionalInt.empty();
    }
    return OptionalInt.of(
        target.position() == start && target.hasRemaining() ? -1 : target.position() - start);
  }

  /** Fills each target up to the end of the file. If a change interfered, advances none of them. */
  boolean tryRead(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    List<Read> reads = new ArrayList<>();
    ScatterRead stored = new ScatterRead();
    synchronized (pending) {
      for (int i = 0; i < offsets.length; i++) {
        long from = offsets[i];
        long to = Math.max(from, Ranges.end(from, targets[i].remaining(), pending.size()));
        if (suspended) {
          return false;
        }
        ByteBuffer window = targets[i].slice();
        Read read =
            new Read(
                from, to, from == to ? new RangeMap<>() : pending.copyFromMemory(from, to, window));
        for (Extent part : read.missing.toList()) {
          stored.add(
              read, part.offset(), window.slice((int) (part.offset() - from), (int) part.length()));
        }
        reads.add(read);
      }
      valid.addAll(reads);
    }
    boolean undisturbed = true;
    try {
      stored.run(services, name);
    } finally {
      synchronized (pending) {
        for (Read read : reads) {
          undisturbed &= valid.remove(read);
        }
      }
    }
    for (int i = 0; undisturbed && i < targets.length; i++) {
      targets[i].position(targets[i].position() + (int) (reads.get(i).to - reads.get(i).from));
    }
    return undisturbed;
  }

  List<ByteRange> dataRanges(long offset, long length, int limit) throws AshlarException {
    return Ranges.data(this::stretchAt, offset, Ranges.end(offset, length, pending.size()), limit);
  }

  private Ranges.Stretch stretchAt(long offset) throws AshlarException {
    long limit;
    synchronized (pending) {
      WriteBuffer.Run run = pending.bufferedAtOrAfter(offset);
      if (run != null && run.offset() <= offset) {
        return new Ranges.Stretch(run.end(), true);
      }
      limit = run == null ? Long.MAX_VALUE : run.offset();
      PendingChanges.Change change = pending.changeAtOrAfter(offset);
      if (change != null && change.offset() <= offset) {
        return new Ranges.Stretch(Math.min(limit, change.end()), change.flush() != null);
      }
      limit = change == null ? limit : Math.min(limit, change.offset());
    }
    return Ranges.Stretch.of(committed.at(offset).clip(offset, limit));
  }

  /** One range that is being read, and the source of the parts that were not in memory. */
  private final class Read implements ExtentSource {
    private final long from;
    private final long to;
    private final RangeMap<Extent> missing;

    Read(long from, long to, RangeMap<Extent> missing) {
      this.from = from;
      this.to = to;
      this.missing = missing;
    }

    @Override
    public Extent at(long offset) throws AshlarException {
      return locate(offset, committed);
    }

    @Override
    public Extent refresh(long offset) throws AshlarException {
      return locate(offset, committed::refresh);
    }

    @Override
    public void refreshSoon(long offset) {
      committed.refreshSoon(offset);
    }

    private Extent locate(long offset, ExtentSource below) throws AshlarException {
      long limit = to;
      synchronized (pending) {
        PendingChanges.Change change = pending.changeAtOrAfter(offset);
        if (change != null && change.offset() <= offset) {
          return pending.firstExtent(change.slice(offset, Math.min(limit, change.end())));
        }
        limit = change == null ? limit : Math.min(limit, change.offset());
      }
      return below.at(offset).clip(offset, limit);
    }
  }
}
