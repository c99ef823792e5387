package dev.ashlar.master.server;

import dev.ashlar.master.backup.RecoveredState;
import dev.ashlar.master.backup.RestoredDirectory;
import dev.ashlar.master.backup.RestoredTransfer;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.leader.MasterProbes;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.raft.FatalHandler;
import dev.ashlar.master.raft.RaftSetup;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.access.RevocationFeed;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcServer;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A metadata master process; several can share a JVM. It listens immediately, and starts Raft as
 * soon as its directory may vote ({@link ClusterBootstrap}). Until then it redirects requests with
 * NOT_LEADER.
 *
 * <p>After a failed start, or when its {@link FatalHandler} is called, the process should exit,
 * because the threads of Ratis are not daemons.
 */
public final class MasterServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MasterServer.class);
  private static final long PEER_RETRY_MS = 200;
  private static final long LOG_INTERVAL_NS = 10_000_000_000L;

  private final MasterConfig config;
  private final boolean acceptFollows;
  private final FatalHandler fatal;
  private final IdentityService identities;
  private final MasterClient others;
  private final RequestPools pools;
  private final RevocationFeed revocations;
  private final MasterRequestHandler requestHandler;
  private final RpcClient toServers;
  private final RpcServer rpc;
  private final CompletableFuture<Void> started = new CompletableFuture<>();
  private final WorkerThread starter;
  private final WorkerThread peerWatcher;
  private final WorkerThread fenceWatcher;
  private volatile @Nullable MasterNode node;
  private volatile boolean closed;

  /** Starts a master that halts the process on a fatal error. */
  public static MasterServer start(MasterConfig config) throws AshlarException {
    return start(config, FatalHandler.halt());
  }

  /**
   * Checks the directory and opens the client port. Startup continues in the background; see {@link
   * #started}.
   *
   * @throws AshlarException with a message for the operator; nothing is left running
   */
  public static MasterServer start(MasterConfig config, FatalHandler fatal) throws AshlarException {
    String refusal = RecoveryFence.refusal(config.dir());
    if (!refusal.isEmpty()) {
      throw new AshlarException(ErrorCode.INVALID, refusal);
    }
    String restoredFrom = RestoredDirectory.pendingBackup(config.dir());
    MasterIdentity identity = MasterIdentity.loadOrCreate(config.dir(), config.name());
    return new MasterServer(config, identity, restoredFrom, fatal);
  }

  private MasterServer(
      MasterConfig config, MasterIdentity identity, String restoredFrom, FatalHandler fatal)
      throws AshlarException {
    this.config = config;
    this.fatal = fatal;
    acceptFollows = RecoveredState.acceptFollows(restoredFrom);
    identities =
        new IdentityService(identity, restoredFrom, config.requireEncryption(), config::isDiskFull);
    revocations = LocalRevocations.load(config, () -> node);
    pools = RequestPools.of(config.name(), RealWorld.INSTANCE);
    others = new MasterClient(config.name(), config.credentials());
    requestHandler = new MasterRequestHandler(config, pools, identities, () -> node);
    toServers = new RpcClient(config.name(), Role.CHUNK_SERVER, config.credentials());
    boolean done = false;
    try {
      rpc =
          RpcServer.start(
              RaftSetup.listenAddress("client", config.clientAddress()),
              config.name(),
              Role.MASTER,
              requestHandler,
              config.credentials());
      done = true;
    } finally {
      if (!done) {
        others.close();
        toServers.close();
        pools.close();
      }
    }
    revocations.start();
    peerWatcher = new WorkerThread(config.name() + "-peers");
    fenceWatcher = new WorkerThread(config.name() + "-fence");
    starter = new WorkerThread(config.name() + "-start").start(() -> begin(identity));
  }

  private void begin(MasterIdentity identity) {
    try {
      if (config.isDiskFull()) {
        LOG.warn("The file system of {} is nearly full", config.dir());
        Thread.sleep(
            MasterProbes.INTERVAL); // the start may fail, so let the leader learn the cause
      }
      MasterIdentity formed = identity.formed() ? identity : form(identity);
      identities.update(formed);
      PeerDiscovery discovery =
          new PeerDiscovery(config, formed.group(), formed.incarnation(), others);
      identities.discoverWith(discovery);
      MasterNode n =
          MasterNode.start(
              config,
              formed,
              discovery.raftAddresses(),
              others,
              toServers,
              requestHandler.progress(),
              fatal);
      RecoveryFence fence =
          new RecoveryFence(
              config, formed, n, others.sender(), toServers, acceptFollows, this::superseded);
      requestHandler.fence = fence;
      try {
        var _ = fence.round(true);
      } finally {
        node = n;
      }
      fenceWatcher.repeat(RecoveryFence.INTERVAL, () -> fence.round(false));
      peerWatcher.repeat(PeerDiscovery.INTERVAL, new PeerWatch(config.name(), n, discovery)::round);
      if (closed) {
        n.close();
      }
      started.complete(null);
    } catch (AshlarException | RuntimeException | VirtualMachineError | LinkageError e) {
      started.completeExceptionally(e); // a library that cannot be loaded is an Error
    } catch (InterruptedException e) {
      started.completeExceptionally(
          new AshlarException(
              ErrorCode.UNAVAILABLE,
              "Master " + config.name() + " was closed while it started",
              e));
    }
  }

  private void superseded(AshlarException reason) {
    if (!started.completeExceptionally(reason)) {
      fatal.stopped(String.valueOf(reason.getMessage()), reason);
    }
  }

  private void fetchNewerState(MasterConfig.Peer peer, String backup) throws AshlarException {
    LOG.info("{} takes the newer metadata of {}: {}", config.name(), peer.name(), backup);
    RestoredTransfer.fetch(
        config.dir(),
        backup,
        request -> others.readRestored(peer.clientAddress(), request),
        requestHandler.progress());
    identities.restoredFrom(backup);
  }

  private MasterIdentity form(MasterIdentity identity)
      throws AshlarException, InterruptedException {
    long incarnation = identity.incarnation();
    ClusterBootstrap formation =
        new ClusterBootstrap(
            config,
            peer ->
                config.join()
                    ? others.join(peer.clientAddress(), incarnation)
                    : others.introduce(peer.clientAddress(), incarnation),
            this::fetchNewerState);
    long sayNs = System.nanoTime() + LOG_INTERVAL_NS;
    while (true) {
      MasterIdentity formed = formation.attempt(identity);
      if (formed.formed()) {
        formed.update(config.dir());
        return formed;
      }
      if (System.nanoTime() - sayNs >= 0) {
        LOG.info(
            "{} has a new directory and is waiting for {}", config.name(), formation.waitingFor());
        sayNs = System.nanoTime() + LOG_INTERVAL_NS;
      }
      TimeUnit.MILLISECONDS.sleep(PEER_RETRY_MS);
    }
  }

  /**
   * Completes when this master has started Raft, possibly before a leader is elected. Fails with an
   * {@link AshlarException} for the operator if it cannot start.
   */
  public CompletableFuture<Void> started() {
    return started;
  }

  /** Waits for {@link #started}, until the start has made no progress for {@code timeout}. */
  public void awaitStarted(Duration timeout) throws AshlarException {
    Deadline deadline = new Deadline(RealWorld.INSTANCE, timeout);
    try {
      while (!started.isDone() && deadline.pause()) {
        var _ = deadline.renewIfAdvanced(requestHandler.progress().describe());
      }
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      started.get(0, TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      throw Metadata.toClientError(e);
    } catch (TimeoutException e) {
      throw new AshlarException(
          ErrorCode.TIMEOUT,
          "Master "
              + config.name()
              + " did not start within "
              + timeout.toSeconds()
              + " s: it is waiting for the other masters in --peers",
          e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(
          ErrorCode.UNAVAILABLE, "Interrupted while master " + config.name() + " started", e);
    }
  }

  /** Reports each later request. */
  public void observe(OperationObserver observer) {
    rpc.observe(observer);
  }

  /** Lets other notifiers ask the one of this process whom it has told of an outage. */
  public void announceTold(LongFunction<AlertReply.Told> told) {
    requestHandler.told = told;
  }

  /** Makes the console of this process known to clients that ask. */
  public void announce(ConsoleLinks console) {
    requestHandler.announce(console);
  }

  /** This master's own view of the masters, without servers and disks. Empty while it starts. */
  public Optional<ClusterStatus> raftStatus() {
    return Optional.ofNullable(closed ? null : node).map(n -> n.status().ofFollower());
  }

  /** Makes health warn if no maintenance process runs. Ignored unless this master leads. */
  public void expectMaintenance() {
    Optional.ofNullable(node)
        .map(n -> n.leadership().leader())
        .ifPresent(leader -> leader.jobs().expectWorkers());
  }

  public MasterConfig config() {
    return config;
  }

  /** Whether this master is the leader and ready to serve. */
  public boolean leads() {
    MasterNode n = node;
    return n != null && n.leadership().leader() != null;
  }

  /** Last log index in its store, -1 if it is not started. */
  public long appliedIndex() {
    MasterNode n = node;
    return n == null ? -1 : n.replicator().appliedIndex();
  }

  @Override
  public void close() {
    if (closed) {
      return;
    }
    closed = true;
    revocations.close();
    rpc.close();
    var _ = starter.interrupt().join(Duration.ofSeconds(60));
    var _ = peerWatcher.interrupt().join(Duration.ofSeconds(10));
    var _ = fenceWatcher.interrupt().join(Duration.ofSeconds(10));
    pools.close();
    MasterNode n = node;
    if (n != null) {
      n.close();
    }
    others.close();
    toServers.close();
  }
}
