package dev.ashlar.chunkserver.server;

import dev.ashlar.chunkserver.server.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.directory.BlankPath;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.linux.Encryption;
import dev.ashlar.lmdb.LmdbLibrary;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.EventLoops;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcHandler;
import dev.ashlar.protocol.rpc.RpcOptions;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcServer;
import dev.ashlar.protocol.security.Credentials;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** The production environment: real sockets, file systems and clocks. */
record RealChunkServerEnvironment(@Nullable Credentials credentials, boolean requiresEncryption)
    implements ChunkServerEnvironment {
  RealChunkServerEnvironment() {
    this(null, false);
  }

  @Override
  public World world() {
    return RealWorld.INSTANCE;
  }

  @Override
  public Port listen(InetSocketAddress bind, String name, RpcHandler handler) throws IOException {
    RpcServer server = RpcServer.start(bind, name, Role.CHUNK_SERVER, handler, credentials);
    return new Port() {
      @Override
      public InetSocketAddress address() {
        return server.address();
      }

      @Override
      public void observe(OperationObserver observer) {
        server.observe(observer);
      }

      @Override
      public void close() {
        server.close();
      }
    };
  }

  /**
   * Uses a dedicated event loop, so that heartbeats get through even when the shared loops are
   * blocked.
   */
  @Override
  public Sender masters(String name) {
    return sender(
        new RpcClient(
            name,
            Role.MASTER,
            EventLoops.create("to-masters", 1),
            RpcOptions.DEFAULT,
            credentials));
  }

  @Override
  public Sender servers(String name) {
    return sender(new RpcClient(name, Role.CHUNK_SERVER, credentials));
  }

  private static Sender sender(RpcClient client) {
    return new Sender() {
      @Override
      public CompletableFuture<RpcReply> send(
          String address, Message message, @Nullable ByteBuf payload, Duration timeout) {
        return client.send(address, message, payload, timeout);
      }

      @Override
      public void close() {
        client.close();
      }
    };
  }

  @Override
  public BlockStore open(DiskDir dir, LongConsumer known) throws IOException {
    if (requiresEncryption) {
      Encryption.require(dir.path());
    }
    DiskHome home = DiskHome.of(dir.path(), dir.ssd());
    known.accept(home.disk());
    long total = Files.getFileStore(dir.path()).getTotalSpace();
    DiskOptions options = DiskOptions.of(total).withCapacity(dir.capacityBytes());
    return DiskStore.open(home, options, world());
  }

  @Override
  public @Nullable BlankPath inspect(DiskDir dir) throws IOException {
    LmdbLibrary.load(); // fails the start now, not when the leader has answered
    return BlankPath.inspect(dir.path());
  }
}
