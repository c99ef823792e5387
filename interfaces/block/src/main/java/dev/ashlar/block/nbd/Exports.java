package dev.ashlar.block.nbd;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.hosting.Client;
import dev.ashlar.volume.inspection.VolumeDiff;
import java.net.SocketAddress;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The devices that a server offers. Thread-safe. */
public interface Exports {
  /** The properties that a client learns before it connects. */
  record Description(long size, boolean readOnly) {}

  /**
   * One connection's use of a device. It runs {@code release} exactly once.
   *
   * @param revoked completes when the connection must close without answering further requests
   * @param beforeChange runs before each request that changes the device
   */
  record Use(
      BlockDevice device, Release release, CompletableFuture<?> revoked, Check beforeChange) {
    public Use(BlockDevice device, Runnable release) {
      this(device, _ -> release.run(), new CompletableFuture<>(), () -> {});
    }
  }

  /** Ends the use of a device. */
  @FunctionalInterface
  interface Release {
    /**
     * @param byClient whether the client has closed the connection
     */
    void run(boolean byClient);
  }

  /** Admits a request, or fails it. */
  @FunctionalInterface
  interface Check {
    void run() throws AshlarException;
  }

  List<String> names() throws AshlarException;

  /** Describes an export without attaching it. */
  Description describe(String name) throws AshlarException;

  /**
   * Opens an export. Simultaneous connections of one client in the same mode share one device.
   *
   * @param readOnly for a client that may neither write nor keep a writer out
   */
  Use open(String name, boolean readOnly, Client client) throws AshlarException;

  /** The snapshots against which {@link #changes} can compare an export. */
  default List<String> bitmaps(String name) throws AshlarException {
    return List.of();
  }

  /** Opens the changes of an export since another snapshot of its volume. */
  default VolumeDiff changes(String name, String since) throws AshlarException {
    throw new AshlarException(ErrorCode.NOT_FOUND, "This export has no dirty bitmaps");
  }

  /** Called once the server has bound its address, before any client connects. */
  default void listening(SocketAddress address) {}

  /** The memory of the devices, by which the server sizes its request buffers. */
  default long memoryBytes() {
    return VolumeConfig.DEFAULT_MEMORY_BYTES;
  }
}
