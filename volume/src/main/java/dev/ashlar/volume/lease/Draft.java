package dev.ashlar.volume.lease;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeRow;
import org.jspecify.annotations.Nullable;

/**
 * A log that a command fills, and that then becomes a volume or the content of one. For one thread.
 */
public interface Draft extends LeaseSource {
  long log();

  /** Records how far the transfer has come that the draft receives. */
  void saveTransfer(VolumeRow.Transfer transfer) throws AshlarException;

  /**
   * The caller may hold the lease of the draft, and must if the volume is a read-only copy.
   *
   * @param replaced the present log of the volume, whose lease the caller holds; null if the name
   *     must be free
   */
  void publish(
      @Nullable LeasedLog replaced,
      VolumeCommand.@Nullable Keep keep,
      VolumeCommand.@Nullable Received received)
      throws AshlarException;

  /** Does nothing once the draft has been published or discarded. */
  void discard() throws AshlarException;
}
