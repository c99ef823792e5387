package dev.ashlar.volume.lease;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.catalog.WriterId;
import java.net.SocketAddress;

/** Tells a client that caches blocks whether it may continue after it has lost its connection. */
public final class VolumeIdentity {
  private VolumeIdentity() {}

  /**
   * Returns a text that changes when the name is reused or the volume is rolled back and, for a
   * writer, when the volume is detached by force or gets a new writer.
   */
  public static String of(AshlarFileSystem fs, VolumeRef name, boolean writer)
      throws AshlarException {
    Catalog catalog = new Catalog(fs, RealWorld.INSTANCE);
    long inode = catalog.get(name).inode();
    if (!writer) {
      return inode + "//";
    }
    String detached = catalog.attribute(inode, ClientRegistry.DETACHED).orElse("");
    return inode + "/" + detached + "/" + catalog.writerToken(inode).lastWriter();
  }

  /** Whether two identities differ by nothing but the writer. */
  public static boolean continuesShared(String earlier, String current) {
    return earlier.startsWith(current.substring(0, current.lastIndexOf('/') + 1));
  }

  /** Whether two identities differ by nothing but a writer that is a movable mapping. */
  public static boolean continuesMovable(String earlier, String current) {
    return current.equals(earlier)
        || (continuesShared(earlier, current) && writerOf(current).kind() == WriterId.Kind.MOVABLE);
  }

  /** Whether two identities differ by nothing but a writer that listened on {@code gateway}. */
  public static boolean continues(String earlier, String current, SocketAddress gateway) {
    return current.equals(earlier)
        || (continuesShared(earlier, current)
            && GatewayEndpoint.of(gateway).hasIssued(writerOf(current)));
  }

  private static WriterId writerOf(String identity) {
    return WriterId.parse(identity.substring(identity.lastIndexOf('/') + 1));
  }
}
