package dev.ashlar.volume;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;

/** Tells a client that caches blocks whether it may continue after it has lost its connection. */
public final class VolumeIdentity {
  private VolumeIdentity() {}

  /**
   * Returns a text that changes when the name is reused or the volume is rolled back and, for a
   * writer, when the volume is detached by force.
   */
  public static String of(AshlarFileSystem fs, VolumeName name, boolean writer)
      throws AshlarException {
    Catalog catalog = new Catalog(fs, RealWorld.INSTANCE);
    long inode = catalog.get(name).inode();
    return inode
        + "/"
        + (writer ? catalog.attribute(inode, ClientRegistry.DETACHED).orElse("") : "");
  }
}
