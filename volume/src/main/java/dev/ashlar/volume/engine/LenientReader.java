package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.log.RangeSet.Range;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * A read-only view of a device in which lost blocks read as zeros and are recorded. Thread-safe.
 */
public final class LenientReader implements BlockDevice {
  private final BlockDevice device;
  private final RangeSet lost = new RangeSet();

  public LenientReader(BlockDevice device) {
    this.device = device;
  }

  /** The byte ranges that were replaced by zeros so far. */
  public synchronized List<Range> lost() {
    return lost.ranges();
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    int length = target.remaining();
    if (!Calls.attempt(() -> device.read(offset, target), ErrorCode.DATA_LOST)) {
      long first = offset / BLOCK_BYTES;
      long blocks = Math.ceilDiv(offset + length, BLOCK_BYTES) - first;
      if (blocks > 1) {
        int half = (int) ((first + blocks / 2) * BLOCK_BYTES - offset);
        read(offset, target.slice(target.position(), half));
        read(offset + half, target.slice(target.position() + half, length - half));
      } else {
        target.put(target.position(), new byte[length]);
        synchronized (this) {
          lost.add(offset, offset + length);
        }
      }
    }
  }

  @Override
  public long size() {
    return device.size();
  }

  /** A block whose place is lost counts as allocated, so that it is read and recorded. */
  @Override
  public Allocation allocation(long offset, long length) throws AshlarException {
    return Calls.recover(
        () -> device.allocation(offset, length),
        () ->
            length > BLOCK_BYTES
                ? allocation(offset, Math.ceilDiv(length, 2L * BLOCK_BYTES) * BLOCK_BYTES)
                : new Allocation(length, true),
        ErrorCode.DATA_LOST);
  }

  @Override
  public boolean isReadOnly() {
    return true;
  }

  @Override
  public void write(long offset, ByteBuffer source) throws AshlarException {
    throw readOnly();
  }

  @Override
  public void trim(long offset, long length) throws AshlarException {
    throw readOnly();
  }

  @Override
  public void flush() {}

  private static AshlarException readOnly() {
    return new AshlarException(ErrorCode.PERMISSION, "The volume is attached read-only");
  }
}
