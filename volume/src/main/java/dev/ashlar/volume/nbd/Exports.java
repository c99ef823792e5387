package dev.ashlar.volume.nbd;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.engine.BlockDevice;
import java.util.List;

/** The devices that a server offers. Thread-safe. */
public interface Exports {
  /** The properties that a client learns before it connects. */
  record Description(long size, boolean readOnly) {}

  /** One connection's use of a device. It runs {@code release} exactly once. */
  record Use(BlockDevice device, Runnable release) {}

  List<String> names() throws AshlarException;

  /** Describes an export without attaching it. */
  Description describe(String name) throws AshlarException;

  /**
   * Opens an export. Simultaneous connections to it in the same mode share one device.
   *
   * @param readOnly for a client that may neither write nor keep a writer out
   */
  Use open(String name, boolean readOnly) throws AshlarException;
}
