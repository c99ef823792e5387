package dev.ashlar.volume.log;

import dev.ashlar.protocol.message.LogState;
import java.nio.ByteBuffer;

/**
 * The content that a log changes. The blocks that its map lacks are those of an epoch in a store.
 *
 * @param store the id of the store; 0 for a log of format 1, which has all of its content
 * @param epoch the state in the store
 * @param floor the epoch includes everything that the log recorded before this position
 */
public record LogBase(long store, Epoch epoch, long floor) {
  public static final LogBase NONE = new LogBase(0, Epoch.EMPTY, 0);

  public static final int BYTES = 3 * Long.BYTES;

  public boolean hasStore() {
    return store != 0;
  }

  public boolean hasData() {
    return !epoch.isEmpty();
  }

  /** Whether both are the same state. The state without data is the same in all stores. */
  public boolean hasSameContent(LogBase other) {
    return epoch.equals(other.epoch) && (store == other.store || !hasData());
  }

  public void encode(ByteBuffer out) {
    out.putLong(store).putLong(epoch.id()).putLong(floor);
  }

  public static LogBase decode(ByteBuffer in) {
    return new LogBase(in.getLong(), new Epoch(in.getLong()), in.getLong());
  }

  public static LogBase of(LogState.Base base) {
    return new LogBase(base.store(), new Epoch(base.epoch()), base.floor());
  }

  /** The form in which the masters store it. */
  public LogState.Base toRow() {
    return new LogState.Base(store, epoch.id(), floor);
  }
}
