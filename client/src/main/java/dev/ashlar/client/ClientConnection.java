package dev.ashlar.client;

import dev.ashlar.client.internal.buffer.BufferPool;
import dev.ashlar.client.internal.buffer.CacheBudget;
import dev.ashlar.client.internal.buffer.MemoryBudget;
import dev.ashlar.client.internal.buffer.WriteBackMemory;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.client.internal.session.Counters;
import dev.ashlar.client.internal.session.HedgeBudget;
import dev.ashlar.client.internal.session.Interner;
import dev.ashlar.client.internal.session.KeepAlive;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.client.internal.session.MasterFeed;
import dev.ashlar.client.internal.session.ReportedSlices;
import dev.ashlar.client.internal.session.ServerHealth;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.RevocationFeed;
import dev.ashlar.protocol.message.SecurityReply;
import dev.ashlar.protocol.rpc.LeaderFinder;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.protocol.security.Credentials;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Starts and stops the services and the background threads of one client. */
final class ClientConnection {
  private static final Duration KEEP_ALIVE = Duration.ofSeconds(3);
  private static final long DEFAULT_EXTENT_CACHE_BYTES = 24L << 20;

  private final ClientServices services;
  private final MasterFeed masterFeed;
  private final RevocationFeed revocations;

  /** Empty if the caller owns the network. */
  private final List<RpcClient> ownSenders;

  private ClientConnection(
      ClientServices services, @Nullable Credentials credentials, List<RpcClient> ownSenders) {
    this.services = services;
    this.ownSenders = ownSenders;
    this.masterFeed = new MasterFeed(services.masters());
    this.revocations =
        new RevocationFeed(
            credentials,
            request -> services.masters().query(request, SecurityReply.Revocations.class),
            services.world());
    revocations.start();
    if (!ownSenders.isEmpty()) {
      masterFeed.start();
    }
  }

  /** Connects over the real network. */
  static ClientConnection open(ClientConfig config, @Nullable Credentials credentials)
      throws AshlarException {
    RpcClient toMasters = new RpcClient("client-to-master", Role.MASTER, credentials);
    RpcClient toServers = new RpcClient("client-to-chunk-server", Role.CHUNK_SERVER, credentials);
    ClientServices services =
        createServices(
            config.withOwnerOf(credentials), RealWorld.INSTANCE, hostName(), toMasters, toServers);
    return new ClientConnection(services, credentials, List.of(toMasters, toServers));
  }

  /** Connects through senders that the caller closes. */
  static ClientConnection open(
      ClientConfig config, World world, RpcSender toMasters, RpcSender toServers)
      throws AshlarException {
    return new ClientConnection(
        createServices(config, world, "client", toMasters, toServers), null, List.of());
  }

  private static ClientServices createServices(
      ClientConfig config, World world, String host, RpcSender toMasters, RpcSender toServers)
      throws AshlarException {
    MasterClient masters =
        new MasterClient(
            world,
            toMasters,
            new LeaderFinder(config.masters(), config.candidates()),
            config.masterDeadline(),
            config.masterTry(),
            host);
    ServerHealth readHealth = new ServerHealth(world::nanoTime);
    return new ClientServices(
        config.settings(),
        world,
        masters,
        toServers,
        new BufferPool(config.memoryBytes()),
        new WriteBackMemory(config.memoryBytes()),
        new MemoryBudget(config.memoryBytes()),
        new CacheBudget(DEFAULT_EXTENT_CACHE_BYTES, world::nanoTime),
        new Interner(),
        new CodeCache(),
        readHealth,
        new ServerHealth(world::nanoTime),
        new HedgeBudget(config.hedgeShare()),
        new ReportedSlices(),
        new KeepAlive(world, masters, KEEP_ALIVE, readHealth),
        new Counters());
  }

  private static String hostName() {
    try {
      return InetAddress.getLocalHost().getHostName();
    } catch (UnknownHostException e) {
      return "unknown";
    }
  }

  ClientServices services() {
    return services;
  }

  MasterFeed masterFeed() {
    return masterFeed;
  }

  void close() {
    masterFeed.close();
    revocations.close();
    services.keepAlive().close();
    services.masters().close();
    ownSenders.forEach(RpcClient::close);
  }
}
