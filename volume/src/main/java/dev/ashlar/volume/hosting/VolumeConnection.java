package dev.ashlar.volume.hosting;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.engine.BlockDevice;
import java.util.concurrent.CompletableFuture;

/** One connection's use of a volume on a {@link VolumeHost}. Thread-safe. */
public interface VolumeConnection extends AutoCloseable {
  BlockDevice device();

  /** Must precede every change. Takes the lease, or fails with LEASE_LOST. */
  void beforeChange() throws AshlarException;

  /** Completes when the device has failed permanently, and the client should connect again. */
  CompletableFuture<?> revoked();

  /** Asks the masters how often a mapping was asked to end if nothing uses its device. */
  long recalls() throws AshlarException;

  /**
   * Call once, after all I/O has ended.
   *
   * @param byClient whether the client has closed the connection. Otherwise it may still believe
   *     that it has the volume
   */
  void close(boolean byClient);

  @Override
  default void close() {
    close(true);
  }
}
