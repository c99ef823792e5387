package dev.ashlar.volume.store;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.LogBase;

/**
 * The operations that a volume's store needs from an open log: reading its block map, and moving it
 * onto a newer base. The methods that change the log need a writable one.
 */
public interface Layering extends LogLayer {
  /**
   * Takes a base that has the same content as the log had at its floor. For the cleaning thread.
   */
  void rebase(LogBase next) throws AshlarException;

  /** Whether cleaning has still to remove extents from the map that the base has too. */
  boolean isForgetting() throws AshlarException;

  /** Makes writes in a full cluster wait for a while, because the store is freeing space. */
  void expectSpace();

  BaseImage image();
}
