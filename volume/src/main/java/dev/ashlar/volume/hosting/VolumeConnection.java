package dev.ashlar.volume.hosting;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.engine.BlockDevice;
import java.util.concurrent.CompletableFuture;

/** One client's use of a volume on a {@link VolumeHost}. Thread-safe. */
public interface VolumeConnection extends AutoCloseable {
  BlockDevice device();

  /** Must precede every change. Takes the lease, or fails with LEASE_LOST. */
  void beforeChange() throws AshlarException;

  /** Completes when the device has failed permanently, and the client should connect again. */
  CompletableFuture<?> revoked();

  /** Call once, after all I/O has ended. */
  @Override
  void close();
}
