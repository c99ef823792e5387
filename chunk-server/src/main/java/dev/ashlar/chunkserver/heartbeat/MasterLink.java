package dev.ashlar.chunkserver.heartbeat;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.scrub.ParityRepair.Leader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.rpc.FailoverWatch;
import dev.ashlar.protocol.rpc.LeaderFinder;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends heartbeats to the leading master, periodically and immediately when there is something to
 * report, and passes on the orders in the replies. It tries the masters in turn indefinitely: the
 * server keeps serving without a leader. Runs its own thread; {@link #requestHeartbeat} and {@link
 * #call} are thread-safe.
 */
public final class MasterLink implements AutoCloseable, Leader {
  private static final Logger LOG = LoggerFactory.getLogger(MasterLink.class);

  private static final Duration HEARTBEAT_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration REPORT_TIMEOUT = Duration.ofSeconds(30);

  /** The interval of the first few heartbeats, until a leader answers. */
  private static final long STARTUP_INTERVAL_NS = TimeUnit.MILLISECONDS.toNanos(200);

  private static final int STARTUP_ATTEMPTS = 50;

  /** Events within this time are batched into one heartbeat. */
  private static final long BATCH_DELAY_MS = 5;

  /** The first pause of a server that has run out of tasks; about one planning round. */
  private static final long FOLLOW_UP_NS = TimeUnit.MILLISECONDS.toNanos(50);

  private final String server;
  private final World world;
  private final RpcSender client;
  private final Duration period;
  private final HeartbeatOutbox outbox;
  private final Function<HeartbeatOutbox.Batch, MasterRequest.Heartbeat> heartbeat;
  private final Consumer<MasterReply.Orders> orders;
  private final LeaderFinder finder;
  private final FailoverWatch failover;
  private final World.Signal heartbeatRequested;
  private final WorkerThread worker;
  private int starting = STARTUP_ATTEMPTS;
  private long nextPauseNs;
  private boolean rebuilding;

  private volatile String leader = "";
  private volatile boolean connected;

  /**
   * @param heartbeat builds the message from a batch of the outbox
   * @param orders handles a reply, on the heartbeat thread
   */
  public MasterLink(
      World world,
      ChunkServerConfig config,
      RpcSender client,
      HeartbeatOutbox outbox,
      Function<HeartbeatOutbox.Batch, MasterRequest.Heartbeat> heartbeat,
      Consumer<MasterReply.Orders> orders) {
    this.world = world;
    heartbeatRequested = world.signal();
    server = config.name();
    worker = new WorkerThread(world, server + "-heartbeat", heartbeatRequested);
    this.client = client;
    period = config.timing().heartbeat();
    nextPauseNs = period.toNanos();
    this.outbox = outbox;
    this.heartbeat = heartbeat;
    this.orders = orders;
    finder = new LeaderFinder(config.masters());
    failover = new FailoverWatch(world, client, finder);
  }

  public void start() {
    // No error may end the heartbeats, or the masters would give up on all disks of this server.
    worker.repeat(period, this::heartbeatAndWait);
  }

  /** Requests an immediate heartbeat. */
  public void requestHeartbeat() {
    heartbeatRequested.raise();
  }

  /** Whether a leader answered the last heartbeat and its orders are known. */
  public boolean connected() {
    return connected;
  }

  private Duration heartbeatAndWait() throws InterruptedException {
    boolean more = sendHeartbeat();
    if (more || (!worker.isStopped() && heartbeatRequested.await(pauseNs()))) {
      world.sleep(TimeUnit.MILLISECONDS.toNanos(BATCH_DELAY_MS));
    }
    return Duration.ZERO;
  }

  /**
   * The time until the next heartbeat. Shorter at startup, when a leader is likely to appear soon.
   */
  private long pauseNs() {
    if (connected || starting == 0) {
      long pauseNs = Math.min(nextPauseNs, period.toNanos());
      nextPauseNs = 2 * pauseNs;
      return pauseNs;
    }
    starting--;
    return Math.min(period.toNanos(), STARTUP_INTERVAL_NS);
  }

  /** Sends one heartbeat to the leader. Returns whether the outbox holds more to send. */
  private boolean sendHeartbeat() {
    AshlarException last = null;
    for (int n = 0; n < 2 * finder.size() && !worker.isStopped(); n++) {
      HeartbeatOutbox.Batch batch = outbox.next();
      String master = finder.current();
      try {
        MasterRequest.Heartbeat sent = heartbeat.apply(batch);
        Leader candidate =
            n == 0
                ? request -> messageOf(master, failover.call(master, request, HEARTBEAT_TIMEOUT))
                : request ->
                    messageOf(master, client.call(world, master, request, HEARTBEAT_TIMEOUT));
        MasterReply.Orders o = candidate.call(sent, MasterReply.Orders.class);
        FeatureLevel.requireSupported(o.featureLevel());
        finder.answered(o.masters());
        if (!master.equals(leader)) {
          LOG.info("{} connected to the leader at {}", server, master);
        }
        leader = master;
        boolean more = outbox.acknowledge(batch);
        handleOrders(o);
        followUp(sent, o);
        connected = true;
        starting = 0;
        return more;
      } catch (AshlarException e) {
        last = e;
        if (e.code() != ErrorCode.NOT_LEADER
            || !finder.hint(master, String.valueOf(e.getMessage()))) {
          finder.failed(master);
        }
      }
    }
    // Masters may start later than this server, so warn only after the fast startup retries.
    if ((!leader.isEmpty() || starting == 1) && last != null && !worker.isStopped()) {
      LOG.warn("{} cannot reach the leader, will retry: {}", server, last.getMessage());
    }
    leader = "";
    connected = false;
    return false;
  }

  /** A server that completes its rebuilds before the leader has planned more asks again soon. */
  private void followUp(MasterRequest.Heartbeat sent, MasterReply.Orders answer) {
    if (answer.tasks().stream().anyMatch(task -> task instanceof MasterReply.Task.Rebuild)) {
      rebuilding = true;
      nextPauseNs = period.toNanos();
    } else if (rebuilding && sent.tasks().length <= sent.results().size()) {
      rebuilding = false;
      nextPauseNs = FOLLOW_UP_NS;
    }
  }

  private void handleOrders(MasterReply.Orders o) {
    try {
      orders.accept(o);
    } catch (RuntimeException | VirtualMachineError | LinkageError e) {
      // The leader repeats orders that were not started, and the heartbeats must continue.
      LOG.error("{}: unexpected error while processing the leader's orders", server, e);
    }
  }

  @Override
  public MasterReply call(MasterRequest request) throws AshlarException {
    String master = leader;
    if (master.isEmpty()) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, "The masters have no leader");
    }
    return messageOf(master, client.call(world, master, request, REPORT_TIMEOUT));
  }

  /** Sends a message to the leader without waiting. It may be lost. */
  public void post(MasterRequest message) {
    var _ = client.send(leader, message, null, HEARTBEAT_TIMEOUT).thenAccept(RpcReply::close);
  }

  private static MasterReply messageOf(String master, RpcReply reply) throws AshlarException {
    try (reply) {
      if (reply.message() instanceof MasterReply m) {
        return m;
      }
      throw new AshlarException(
          ErrorCode.INTERNAL,
          "Master " + master + " answered with " + reply.message().getClass().getSimpleName());
    }
  }

  /** Stops the thread. Close the RPC client first, so that the thread does not wait for a reply. */
  @Override
  public void close() {
    var _ = worker.stop().join(Duration.ofSeconds(5));
  }
}
