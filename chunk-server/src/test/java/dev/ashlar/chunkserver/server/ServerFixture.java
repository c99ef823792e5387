package dev.ashlar.chunkserver.server;

import static dev.ashlar.testing.Records.with;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.config.ChunkServerConfig.RebuildLimits;
import dev.ashlar.chunkserver.environment.ChunkServerEnvironment;
import dev.ashlar.chunkserver.environment.RealChunkServerEnvironment;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.UnaryOperator;

/**
 * Chunk servers with real disks and sockets, a fake master and a client; the random source is
 * seeded and the seed is printed by {@link #toString}.
 */
public final class ServerFixture implements AutoCloseable {
  final long seed = Seed.value();
  final Random random = new Random(seed);
  public final FakeMaster master = new FakeMaster();
  public final TestClient client = new TestClient();
  public final List<ChunkServer> servers = new ArrayList<>();
  private final List<RpcClient> clients = new ArrayList<>();
  private final Path dir;

  public ServerFixture(Path dir) throws IOException {
    this.dir = dir;
  }

  public ChunkServerConfig config(String name, int disks) {
    List<DiskDir> dirs = new ArrayList<>();
    for (int i = 0; i < disks; i++) {
      dirs.add(new DiskDir(disk(name, i), 0));
    }
    ChunkServerConfig c =
        ChunkServerConfig.of(
            name,
            new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0),
            List.of(master.address()),
            List.of(Path.of("unused")));
    RebuildLimits limits =
        new RebuildLimits(2, 1L << 40, 1L << 40, 256 << 10, Duration.ofSeconds(5));
    return with(
        with(with(c, "disks", dirs), "rebuild", limits),
        "timing",
        with(ChunkServerConfig.Timing.DEFAULT, "heartbeat", Duration.ofMillis(20)));
  }

  public Path disk(String name, int number) {
    return dir.resolve(name).resolve("disk-" + number);
  }

  /** Starts a server and waits until it has its keys. */
  public ChunkServer start(ChunkServerConfig config) throws IOException, InterruptedException {
    return started(config, ChunkServer.start(config));
  }

  /** Starts a server whose stores are wrapped by {@code view}. */
  public ChunkServer start(ChunkServerConfig config, UnaryOperator<BlockStore> view)
      throws IOException, InterruptedException {
    return start(config, view, sender -> sender);
  }

  /** Also wraps its connections to other chunk servers. */
  public ChunkServer start(
      ChunkServerConfig config, UnaryOperator<BlockStore> view, UnaryOperator<RpcSender> peers)
      throws IOException, InterruptedException {
    ChunkServerEnvironment real = new RealChunkServerEnvironment(null, false);
    ChunkServerEnvironment seen =
        (ChunkServerEnvironment)
            Proxy.newProxyInstance(
                ChunkServerEnvironment.class.getClassLoader(),
                new Class<?>[] {ChunkServerEnvironment.class},
                (_, method, arguments) -> {
                  Object answer = method.invoke(real, arguments);
                  if (method.getName().equals("servers")) {
                    clients.add((RpcClient) answer);
                    return peers.apply((RpcSender) answer);
                  }
                  return answer instanceof BlockStore store ? view.apply(store) : answer;
                });
    return started(config, ChunkServer.start(config, seen));
  }

  private ChunkServer started(ChunkServerConfig config, ChunkServer server)
      throws InterruptedException {
    servers.add(server);
    master.heartbeat(
        config.name(),
        h -> h.address().equals(server.advertised()) && server.connected() && h.blank().isEmpty());
    return server;
  }

  public ChunkServer start(String name) throws IOException, InterruptedException {
    return start(config(name, 1));
  }

  public static long disk(ChunkServer server) {
    return server.disks().getFirst().disk();
  }

  static DiskReport report(ChunkServer server) {
    return server.disks().getFirst();
  }

  public void stop(ChunkServer server) {
    servers.remove(server);
    server.close();
  }

  public byte[] bytes(int length) {
    byte[] b = new byte[length];
    random.nextBytes(b);
    return b;
  }

  @Override
  public String toString() {
    return "run again with -Dashlar.seed=" + seed;
  }

  @Override
  public void close() {
    servers.forEach(ChunkServer::close);
    clients.forEach(RpcClient::close);
    client.close();
    master.close();
  }
}
