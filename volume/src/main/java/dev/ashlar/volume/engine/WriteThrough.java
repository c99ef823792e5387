package dev.ashlar.volume.engine;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * A device without a volatile cache: a change returns only once it is durable. Concurrent changes
 * share the flushes of the underlying device. Thread-safe.
 *
 * <p>A read that overlaps a change in progress waits until the data it saw is durable. The range of
 * a failed change holds old or new data, block by block, until it is written again.
 */
public final class WriteThrough implements BlockDevice {
  private final BlockDevice device;
  private final FlushBatcher commits;

  /** One element per caller of {@link #change}. */
  private final Queue<Range> changing = new ConcurrentLinkedQueue<>();

  /** One element per caller of {@link #inOrder}, oldest first. Guarded by itself. */
  private final List<PendingPart> applying = new ArrayList<>();

  private record Range(long start, long end) {
    boolean overlaps(long offset, long length) {
      return start < offset + length && offset < end;
    }
  }

  private record PendingPart(Range range, CompletableFuture<Boolean> ended) {}

  /** Writes and trims that are made durable together. */
  @FunctionalInterface
  public interface Change<E extends Exception> {
    void applyTo(BlockDevice device) throws AshlarException, E;
  }

  public WriteThrough(BlockDevice device) {
    this(device, RealWorld.INSTANCE);
  }

  public WriteThrough(BlockDevice device, World world) {
    this.device = device;
    commits = new FlushBatcher(device::flush, world::nanoTime, world.signal());
  }

  /** Applies a change that stays within a range, and makes it durable. */
  public <E extends Exception> void change(long offset, long length, Change<E> change)
      throws AshlarException, E {
    Range range = new Range(offset, offset + length);
    changing.add(range);
    try {
      change.applyTo(device);
      commits.flush(length);
    } finally {
      changing.remove(range);
    }
  }

  /**
   * Applies a part of a {@link #change} after all earlier parts that overlap it. Otherwise a
   * request that waits on a dead connection could overwrite what its client has written since.
   *
   * @param part must end within a timeout, and so must not wait for a client
   */
  public <E extends Exception> void inOrder(long offset, long length, Change<E> part)
      throws AshlarException, E {
    PendingPart current =
        new PendingPart(new Range(offset, offset + length), new CompletableFuture<>());
    List<PendingPart> earlier;
    synchronized (applying) {
      earlier = applying.stream().filter(other -> other.range.overlaps(offset, length)).toList();
      applying.add(current);
    }
    try {
      for (PendingPart other : earlier) {
        var _ = other.ended.join();
      }
      part.applyTo(device);
    } finally {
      synchronized (applying) {
        applying.remove(current);
      }
      current.ended.complete(true);
    }
  }

  @Override
  public void write(long offset, ByteBuffer source) throws AshlarException {
    change(offset, source.remaining(), target -> target.write(offset, source));
  }

  @Override
  public void trim(long offset, long length) throws AshlarException {
    change(offset, length, target -> target.trim(offset, length));
  }

  /** Does nothing, because every completed change is durable. */
  @Override
  public void flush() {}

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    device.read(offset, target);
    awaitDurable(offset, target.remaining());
  }

  @Override
  public Allocation allocation(long offset, long length) throws AshlarException {
    Allocation run = device.allocation(offset, length);
    awaitDurable(offset, run.length());
    return run;
  }

  private void awaitDurable(long offset, long length) throws AshlarException {
    for (Range range : changing) {
      if (range.overlaps(offset, length)) {
        device.flush();
        return;
      }
    }
  }

  @Override
  public long size() {
    return device.size();
  }

  @Override
  public long latestSize() throws AshlarException {
    return device.latestSize();
  }

  @Override
  public boolean isReadOnly() {
    return device.isReadOnly();
  }
}
