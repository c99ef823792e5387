package dev.ashlar.chunkserver.server;

import dev.ashlar.chunkserver.server.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.store.BlankPath;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.rpc.RpcHandler;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** All that a chunk server has to do with: clocks, network, disks. Thread-safe. */
public interface Outside {
  World world();

  /** The credentials of all connections; null without TLS. */
  default @Nullable Credentials credentials() {
    return null;
  }

  /**
   * Takes requests from now on.
   *
   * @throws IOException if the port is taken
   */
  Port listen(InetSocketAddress bind, String name, RpcHandler handler) throws IOException;

  /** Where requests are taken until it is closed. */
  interface Port extends AutoCloseable {
    InetSocketAddress address();

    /** Reports each later request. A simulated port measures nothing. */
    default void observe(OperationObserver observer) {}

    @Override
    void close();
  }

  /** Requests to masters. */
  Sender masters(String name);

  /** Requests to other chunk servers. */
  Sender servers(String name);

  /** A sender of the caller's own. */
  interface Sender extends RpcSender, AutoCloseable {
    @Override
    void close();
  }

  /**
   * Opens a disk: formats it if need be, recovers what is there. Blocks, perhaps for hours.
   *
   * @param known takes the disk's id as soon as that is known, before the long part
   */
  BlockStore open(DiskDir dir, LongConsumer known) throws IOException;

  /** Null unless the path is blank, so that opening it needs the consent of the leader. */
  default @Nullable BlankPath inspect(DiskDir dir) throws IOException {
    return null;
  }
}
