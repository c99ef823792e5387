package dev.ashlar.master.leader;

import dev.ashlar.master.backup.ScratchStores;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.leader.content.Migrator;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows this master's Raft role. It creates a {@link Leader} when the master has won an election
 * and migrated the metadata, runs the leader's duties on the duty thread (twice a second and on
 * request), and discards it when the term ends.
 */
public final class LeadershipMonitor implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LeadershipMonitor.class);
  private static final Duration ROLE_POLL = Duration.ofMillis(50);
  private static final long DUTY_INTERVAL_NS = 500_000_000L;

  /** Wake-up requests within this interval share one run. */
  private static final long MIN_RUN_INTERVAL_NS = 50_000_000L;

  private final MasterConfig config;
  private final MasterIdentity identity;
  private final Metadata metadata;
  private final RpcSender toMasters;
  private final RpcSender toServers;
  private final ScratchStores scratch;
  private final Migrator migrator;
  private final World world;

  private final PauseDetector pauseDetector;
  private final WorkerThread pauseThread;
  private final WorkerThread dutyThread;
  private final LinkSurvey links;
  private final WorkerThread linkThread;
  private long nextRunNs;

  /** Stays set until the requested run begins. */
  private volatile boolean runRequested;

  private volatile @Nullable Leader leader;

  public LeadershipMonitor(
      MasterConfig config,
      MasterIdentity identity,
      Metadata metadata,
      RpcSender toMasters,
      RpcSender toServers,
      ScratchStores scratch,
      Migrator migrator) {
    this.migrator = migrator;
    this.scratch = scratch;
    this.toMasters = toMasters;
    this.toServers = toServers;
    this.config = config;
    this.identity = identity;
    this.metadata = metadata;
    world = metadata.world();

    pauseDetector = new PauseDetector(world::nanoTime);
    pauseThread =
        new WorkerThread(world, config.name() + "-pulse")
            .every(Duration.ofNanos(PauseDetector.TICK_NS), pauseDetector::tick);
    dutyThread = new WorkerThread(world, config.name() + "-duties");
    links = new LinkSurvey(config, metadata, toMasters, toServers);
    linkThread = new WorkerThread(world, config.name() + "-links");
    linkThread.repeat(
        LinkWatch.INTERVAL, new LinkWatch(metadata, links, toMasters, this::leader)::round);
    dutyThread.every(ROLE_POLL, this::runDutiesIfDue);
  }

  public Migrator migrator() {
    return migrator;
  }

  public LinkSurvey links() {
    return links;
  }

  /** Returns the current term's leader, or null unless this master leads and is ready to serve. */
  public @Nullable Leader leader() {
    Leader l = leader;
    Replicator r = metadata.replicator();
    return l != null && r.isLeader() && r.term() == l.term() ? l : null;
  }

  private void requestRun() {
    runRequested = true;
    dutyThread.wake();
  }

  private void runDutiesIfDue() {
    try {
      long now = world.nanoTime();
      if (followRole()) {
        nextRunNs = now;
      }
      Leader l = leader;
      if (l != null
          && now - nextRunNs >= (runRequested ? MIN_RUN_INTERVAL_NS - DUTY_INTERVAL_NS : 0)) {
        nextRunNs = now + DUTY_INTERVAL_NS;
        runRequested = false;
        new LeaderDuties(l, l.parts()).run();
      }
    } catch (AshlarException e) {
      LOG.info("{} cannot serve as leader yet: {}", config.name(), e.getMessage());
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
      l.archive().close();
      LOG.info("Master {} is no longer the leader (term {})", config.name(), l.term());
    }
    if (isLeader && leader == null && migrator.advance()) {
      leader =
          new Leader(
              term,
              metadata,
              config,
              identity,
              pauseDetector,
              this::requestRun,
              toMasters,
              toServers,
              scratch);
      LOG.info("Master {} became the leader in term {}", config.name(), term);
      return true;
    }
    return false;
  }

  @Override
  public void close() {
    dutyThread.stop();
    Leader last = leader;
    leader = null;
    if (last != null) {
      last.archive().close();
    }
    pauseThread.stop();
    var _ = linkThread.interrupt().join(Duration.ofSeconds(10));
    var _ = dutyThread.interrupt().join(Duration.ofSeconds(25));
  }
}
