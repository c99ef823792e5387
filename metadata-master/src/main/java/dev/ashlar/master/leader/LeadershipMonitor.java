package dev.ashlar.master.leader;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.server.MasterConfig;
import dev.ashlar.master.server.MasterIdentity;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.rpc.RpcSender;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows this master's Raft role. It creates a {@link Leader} when the master wins an election,
 * runs the leader's duties on the duty thread (twice a second and on request), and discards it when
 * the term ends.
 */
public final class LeadershipMonitor implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LeadershipMonitor.class);
  private static final long ROLE_POLL_MS = 50;
  private static final long DUTY_INTERVAL_NS = 500_000_000L;

  /** Wake-up requests within this interval share one run. */
  private static final long MIN_RUN_INTERVAL_NS = 50_000_000L;

  private final MasterConfig config;
  private final MasterIdentity identity;
  private final Metadata metadata;
  private final RpcSender toMasters;
  private final RpcSender toServers;
  private final World world;
  private final World.Signal wakeUps;
  private final PauseDetector pauseDetector;
  private final World.Running pauseThread;
  private final World.Running thread;
  private volatile boolean running = true;
  private volatile @Nullable Leader leader;

  public LeadershipMonitor(
      MasterConfig config,
      MasterIdentity identity,
      Metadata metadata,
      RpcSender toMasters,
      RpcSender toServers) {
    this.toMasters = toMasters;
    this.toServers = toServers;
    this.config = config;
    this.identity = identity;
    this.metadata = metadata;
    world = metadata.world();
    wakeUps = world.signal();
    pauseDetector = new PauseDetector(world::nanoTime);
    pauseThread = world.start(config.name() + "-pulse", this::tickPauseDetector);
    thread = world.start(config.name() + "-duties", this::run);
  }

  private void tickPauseDetector() {
    try {
      while (running) {
        world.sleep(PauseDetector.TICK_NS);
        pauseDetector.tick();
      }
    } catch (InterruptedException e) {
      LOG.debug("{} stopped its pause detector", config.name());
    }
  }

  /** Returns the current term's leader, or null unless this master leads and is ready to serve. */
  public @Nullable Leader leader() {
    Leader l = leader;
    Replicator r = metadata.replicator();
    return l != null && r.isLeader() && r.term() == l.term() ? l : null;
  }

  private void run() {
    long next = world.nanoTime();
    boolean runRequested = false; // stays set until the requested run has happened
    while (running) {
      try {
        runRequested |= wakeUps.await(TimeUnit.MILLISECONDS.toNanos(ROLE_POLL_MS));
        long now = world.nanoTime();
        if (followRole()) {
          next = now;
        }
        Leader l = leader;
        if (l != null
            && (now - next >= 0
                || runRequested && now - next >= MIN_RUN_INTERVAL_NS - DUTY_INTERVAL_NS)) {
          next = now + DUTY_INTERVAL_NS;
          runRequested = false;
          l.duties().run();
        }
      } catch (InterruptedException e) {
        return;
      } catch (AshlarException e) {
        LOG.info("{} cannot serve as leader yet: {}", config.name(), e.getMessage());
      } catch (RuntimeException | VirtualMachineError | LinkageError e) {
        if (running) { // keep going even after an OutOfMemoryError: no other thread runs the duties
          LOG.error("{} met a bug in a leader task, will retry", config.name(), e);
        }
      }
    }
  }

  /** Creates or discards the leader to match the Raft role. Returns whether a term began. */
  private boolean followRole() throws AshlarException {
    Replicator r = metadata.replicator();
    Leader l = leader;
    long term = r.term();
    boolean isLeader = r.isLeader();
    if (l != null && (!isLeader || l.term() != term)) {
      leader = null;
      LOG.info("Master {} is no longer the leader (term {})", config.name(), l.term());
    }
    if (isLeader && leader == null) {
      leader =
          new Leader(
              term,
              metadata,
              config,
              identity,
              pauseDetector,
              wakeUps::raise,
              toMasters,
              toServers);
      LOG.info("Master {} became the leader in term {}", config.name(), term);
      return true;
    }
    return false;
  }

  @Override
  public void close() {
    running = false;
    leader = null;
    pauseThread.interrupt();
    thread.interrupt();
    var _ = thread.join(TimeUnit.SECONDS.toMillis(25));
  }
}
