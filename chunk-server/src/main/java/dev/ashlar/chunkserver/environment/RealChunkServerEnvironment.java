package dev.ashlar.chunkserver.environment;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.drive.DriveFinder;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.directory.BlankPath;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.linux.Encryption;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.rpc.EventLoops;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcHandler;
import dev.ashlar.protocol.rpc.RpcOptions;
import dev.ashlar.protocol.rpc.RpcServer;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The production environment: real sockets, file systems and clocks. */
public record RealChunkServerEnvironment(
    @Nullable Credentials credentials, boolean requiresEncryption)
    implements ChunkServerEnvironment {

  @Override
  public World world() {
    return RealWorld.INSTANCE;
  }

  @Override
  public Port listen(InetSocketAddress bind, String name, RpcHandler handler) throws IOException {
    RpcServer server = RpcServer.start(bind, name, Role.CHUNK_SERVER, handler, credentials);
    return new Port(server.address(), server::observe, server);
  }

  /**
   * Uses a dedicated event loop, so that heartbeats get through even when the shared loops are
   * blocked.
   */
  @Override
  public RpcClient masters(String name) {
    return new RpcClient(
        name, Role.MASTER, EventLoops.create("to-masters", 1), RpcOptions.DEFAULT, credentials);
  }

  @Override
  public RpcClient servers(String name) {
    return new RpcClient(name, Role.CHUNK_SERVER, credentials);
  }

  @Override
  public BlockStore open(DiskDir dir, OpeningListener listener) throws IOException {
    return open(dir, listener, false);
  }

  @Override
  public BlockStore openReadOnly(DiskDir dir, OpeningListener listener) throws IOException {
    return open(dir, listener, true);
  }

  private BlockStore open(DiskDir dir, OpeningListener listener, boolean readOnly)
      throws IOException {
    if (requiresEncryption) {
      Encryption.require(dir.path());
    }
    DiskHome home =
        readOnly ? DiskHome.readOnly(dir.path(), dir.ssd()) : DiskHome.of(dir.path(), dir.ssd());
    listener.identified(home.disk());
    long total = dir.path().toFile().getTotalSpace(); // cannot fail with the home locked
    DiskOptions options = DiskOptions.of(total).withCapacity(dir.capacityBytes());
    return DiskStore.open(home, options, world(), listener.progress());
  }

  @Override
  public @Nullable BlankPath inspect(DiskDir dir) throws IOException {
    return BlankPath.inspect(dir.path());
  }

  @Override
  public List<Drive> drives(Path directory) throws IOException {
    List<Drive> found =
        new DriveFinder(Path.of("/")).find(directory.toRealPath(), System.currentTimeMillis());
    return DiskHome.exists(directory) ? found : List.of(); // it may have been unmounted
  }

  @Override
  public long work(Drive drive) {
    return new DriveFinder(Path.of("/")).work(drive);
  }
}
