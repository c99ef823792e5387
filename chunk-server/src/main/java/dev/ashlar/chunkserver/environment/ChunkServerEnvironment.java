package dev.ashlar.chunkserver.environment;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.directory.BlankPath;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.rpc.RpcHandler;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A chunk server's access to clocks, network and disks, which the simulation replaces. Thread-safe.
 */
public interface ChunkServerEnvironment {
  World world();

  /** Whether {@link #open} refuses a directory that is not encrypted. */
  default boolean requiresEncryption() {
    return false;
  }

  /** The credentials of all connections; null without TLS. */
  default @Nullable Credentials credentials() {
    return null;
  }

  /**
   * Starts accepting requests.
   *
   * @throws IOException if the port is taken
   */
  Port listen(InetSocketAddress bind, String name, RpcHandler handler) throws IOException;

  /** A listening RPC port. {@code observe} has it report each later request. */
  record Port(
      InetSocketAddress address, Consumer<OperationObserver> observe, AutoCloseable listener) {}

  /** Creates a sender for requests to masters. The caller closes it if it is closeable. */
  RpcSender masters(String name);

  /** The same for requests to other chunk servers. */
  RpcSender servers(String name);

  /** Opens a disk, formatting or recovering it as needed. Blocks, possibly for hours. */
  BlockStore open(DiskDir dir, OpeningListener listener) throws IOException;

  /** As {@link #open}, but it writes nothing, and the store refuses all changes. */
  default BlockStore openReadOnly(DiskDir dir, OpeningListener listener) throws IOException {
    throw new IOException(dir.path() + " cannot be opened for reading only");
  }

  /** Null unless the path is blank, so that opening it needs the consent of the leader. */
  default @Nullable BlankPath inspect(DiskDir dir) throws IOException {
    return null;
  }

  /** The drives below the directory of an open disk; empty if unknown. Can hang with the disk. */
  default List<Drive> drives(Path directory) throws IOException {
    return List.of();
  }

  /** The reads, writes and MiB that a drive has served so far; 0 if unknown. Never blocks. */
  default long work(Drive drive) {
    return 0;
  }
}
