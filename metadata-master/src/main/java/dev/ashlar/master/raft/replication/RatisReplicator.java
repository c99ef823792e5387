package dev.ashlar.master.raft.replication;

import dev.ashlar.master.raft.FatalHandler;
import dev.ashlar.master.raft.LogApplier;
import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.raft.RaftSetup;
import dev.ashlar.master.raft.ReplicationException;
import dev.ashlar.master.raft.ReplicationException.Kind;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.raft.apply.LogStateMachine;
import dev.ashlar.master.raft.lease.ReadLease;
import dev.ashlar.master.raft.lease.VotePromise;
import dev.ashlar.master.raft.log.AcknowledgementFile;
import dev.ashlar.master.raft.log.Entry;
import dev.ashlar.master.raft.log.StartFailure;
import dev.ashlar.master.raft.transport.PeerRpc;
import dev.ashlar.master.raft.transport.PeerRpcType;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.EnvironmentFaults;
import dev.ashlar.master.store.LmdbStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.archive.LogBatch;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.disk.SlowDisk;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@link Replicator} with Apache Ratis, which is used only as a replicated log. Ratis
 * reads are avoided, because in the bundled version they return stale data once one read was
 * confirmed at an index. Reads wait for the {@link ReadLease} instead.
 */
public final class RatisReplicator implements Replicator {
  private static final Duration FULL_TRANSFER_INTERVAL = Duration.ofMinutes(1);
  private static final Duration CLOSE_LIMIT = Duration.ofSeconds(10);
  private static final Logger LOG = LoggerFactory.getLogger(RatisReplicator.class);
  private static final long REACHABLE_MS = 3_000;
  private static final int REPLY_THREADS = 2;

  private final RaftSetup setup;
  private final RaftPeerId me;
  private final RaftGroupId group;
  private final LogStateMachine machine;
  private final RaftServer server;
  private final RaftServer.Division division;

  /** The division itself. Submitting through the server would add a blocking thread handoff. */
  private final RaftClientAsynchronousProtocol submitter;

  private final ReadLease lease;
  private final ProposalBatcher batcher;
  private final RatisAdmin admin;
  private final ExecutorService replies;
  private final WorkerThread ticker;
  private final TickSchedule ticks = new TickSchedule(System.nanoTime());

  private final DiskStallDetector disk;
  private final PeerRpc rpc;

  /** When a transfer was last attempted because the store was full. Ticker thread only. */
  private long fullNs = System.nanoTime() - FULL_TRANSFER_INTERVAL.toNanos();

  private final ClientId client = ClientId.randomId();
  private final AtomicLong calls = new AtomicLong();
  private volatile boolean closed;

  /**
   * Starts Raft and replays the entries that the store has not applied. May block for seconds.
   *
   * @param tick supplies a command that only advances the time
   * @throws AshlarException with a message for the operator; nothing is left running
   */
  public static RatisReplicator start(
      RaftSetup setup, LogApplier applier, Supplier<byte[]> tick, FatalHandler fatal)
      throws AshlarException {
    InetSocketAddress address = RaftSetup.listenAddress("Raft", setup.raftAddress());
    StartFailure.checkPort(setup.name(), address);
    RatisCompatibility.require();
    StartFailure.checkEnvironment(setup);
    awaitLeaseExpiry(
        Collections.max(List.of(setup.settings().timeoutMin(), VotePromise.MAX_LENGTH)));

    AcknowledgementFile acknowledgements;
    try {
      acknowledgements = AcknowledgementFile.open(setup.dir());
    } catch (IOException | RuntimeException e) {
      throw openFailure(setup, e);
    }
    LogStateMachine machine = new LogStateMachine(setup, acknowledgements, applier, fatal);
    // The pool has no thread before its first task, so a failed start leaves none.
    ExecutorService replies =
        Executors.newFixedThreadPool(REPLY_THREADS, WorkerThread.factory(setup.name() + "-reply"));
    ReadLease lease = new ReadLease(setup.name(), setup.settings().readLease(), replies);
    RaftServer server = null;
    try {
      machine.check();
      server = build(setup, machine, address, lease);
      server.start();
      RatisReplicator started =
          new RatisReplicator(setup, machine, server, lease, replies, tick, fatal);
      server = null;
      return started;
    } catch (IOException | RuntimeException e) {
      boolean interrupted = Thread.interrupted(); // a pending interrupt would cut the cleanup short
      machine.stopping();
      closeQuietly(server);
      acknowledgements.close();
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
      throw StartFailure.explain(setup, e);
    }
  }

  public static AshlarException openFailure(RaftSetup setup, Exception e) {
    return e instanceof IOException && !EnvironmentFaults.caused(e)
        ? StartFailure.damaged(
            setup, "its record of acknowledged entries is unreadable: " + e.getMessage())
        : StartFailure.explain(setup, e);
  }

  /**
   * Returns the path of the acknowledgement file, which is never empty once the master has started.
   */
  public static Path acknowledgements(Path dir) {
    return dir.resolve(AcknowledgementFile.FILE);
  }

  /**
   * Delays startup until any read lease that relied on the previous process has expired. That
   * process may have implicitly promised a leader not to vote for one election timeout, which is
   * longer than the lease.
   */
  private static void awaitLeaseExpiry(Duration timeout) throws AshlarException {
    Instant processStart = ProcessHandle.current().info().startInstant().orElseGet(Instant::now);
    Duration rest = timeout.minus(Duration.between(processStart, Instant.now()));
    if (rest.isPositive()) {
      try {
        TimeUnit.NANOSECONDS.sleep(Math.min(rest.toNanos(), timeout.toNanos()));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new AshlarException(ErrorCode.UNAVAILABLE, "This master is stopping", e);
      }
    }
  }

  private static RaftServer build(
      RaftSetup setup, LogStateMachine machine, InetSocketAddress address, ReadLease lease)
      throws IOException {
    RaftGroupId id = RaftGroupId.valueOf(setup.group());
    List<RaftPeer> peers = setup.members().stream().map(RatisAdmin::peer).toList();
    return RaftServer.newBuilder()
        .setServerId(RaftPeerId.valueOf(setup.name()))
        .setGroup(peers.isEmpty() ? RaftGroup.valueOf(id) : RaftGroup.valueOf(id, peers))
        .setProperties(
            RatisProperties.of(setup.dir().resolve("raft"), setup.settings(), rank(setup)))
        .setParameters(
            PeerRpcType.of(
                new PeerRpcType.Self(
                    setup.name(),
                    address,
                    setup.addresses(),
                    setup.settings().timeoutMin(),
                    lease,
                    setup.credentials())))
        .setStateMachine(machine)
        .setOption(RaftStorage.StartupOption.RECOVER)
        .build();
  }

  private static int rank(RaftSetup setup) {
    return (int) setup.members().stream().filter(m -> m.name().compareTo(setup.name()) < 0).count();
  }

  private RatisReplicator(
      RaftSetup setup,
      LogStateMachine machine,
      RaftServer server,
      ReadLease lease,
      ExecutorService replies,
      Supplier<byte[]> tick,
      FatalHandler fatal)
      throws IOException {
    this.setup = setup;
    this.machine = machine;
    this.server = server;
    me = RaftPeerId.valueOf(setup.name());
    group = RaftGroupId.valueOf(setup.group());
    division = server.getDivision(group);
    submitter = (RaftClientAsynchronousProtocol) division;
    this.lease = lease;
    this.replies = replies;
    batcher =
        new ProposalBatcher(
            setup.name(),
            this::append,
            RatisReplicator::wallClockNs,
            ProposalBatcher.BATCH_DELAY,
            fatal);
    admin = new RatisAdmin(server, division, machine, lease, setup);
    rpc = (PeerRpc) server.getServerRpc();
    disk = new DiskStallDetector(setup.settings().diskLimit(), System.nanoTime());
    ticker = new WorkerThread(setup.name() + "-tick");
    machine.snapshots().start(() -> offerSnapshot(tick));
    ticker.every(RaftSettings.TICK, () -> tick(tick));
  }

  /** Ratis shortens its log only if an entry follows the snapshot. */
  private void offerSnapshot(Supplier<byte[]> tick) {
    if (isLeader() && log().getNextIndex() - 1 <= machine.snapshots().finished()) {
      var _ = propose(tick.get());
    }
    admin.offerSnapshot();
  }

  private static long wallClockNs() {
    return TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis());
  }

  /** Runs the periodic checks, and proposes a tick if one is due. */
  private void tick(Supplier<byte[]> command) {
    long now = System.nanoTime();
    checkHealth(now);
    checkFreeSpace(now);
    lease.expire(isLeader() ? term() : -1, now);
    if (isLeader() && !admin.transferring() && ticks.isDue(now, disk.needsProbe())) {
      var _ = propose(command.get());
    }
  }

  /**
   * Checks that Ratis is alive and that the disk is not slow. A leadership transfer needs no disk,
   * and lets this master recover later.
   */
  private void checkHealth(long now) {
    if (!division.getInfo().isAlive() && !closed) {
      machine.stoppedUnexpectedly("It closed itself");
    }
    TermIndex last = log().getLastEntryTermIndex();
    DiskStallDetector.Action action =
        disk.check(
            now,
            last == null ? -1 : last.getIndex(),
            log().getFlushIndex(),
            rpc.syncedByFollowers(),
            !leader().isEmpty());
    rpc.abstain(action != DiskStallDetector.Action.NONE);
    if (action == DiskStallDetector.Action.HALT) {
      machine.diskHangs();
    } else if (action == DiskStallDetector.Action.HAND_OVER) {
      startHandOver("the disk of " + setup.dir() + " is slow or hangs", disk.fasterFollowers());
    }
  }

  /**
   * Transfers leadership while the local store is full, because other masters may have space. Each
   * full leader passes it to the next by name. If all are full, leadership rotates once a minute.
   */
  private void checkFreeSpace(long now) {
    if (isLeader()
        && now - fullNs > FULL_TRANSFER_INTERVAL.toNanos()
        && !machine.store().full().isEmpty()) {
      fullNs = now;
      startHandOver("its metadata store is full", disk.promptFollowers());
    }
  }

  private void startHandOver(String reason, List<String> candidates) {
    new WorkerThread(setup.name() + "-hand-over").start(() -> handOver(reason, candidates));
  }

  /** Transfers leadership to the first candidate that accepts, in name order after this one. */
  private void handOver(String reason, List<String> candidates) {
    List<String> successors = new ArrayList<>(reachable());
    successors.retainAll(candidates);
    successors.sort(Comparator.comparing(successor -> successor.compareTo(setup.name()) < 0));
    for (String successor : successors) {
      if (division.getInfo().isLeader()) {
        try {
          admin.transfer(successor);
          LOG.warn("{} transferred leadership to {}: {}", setup.name(), successor, reason);
        } catch (AshlarException e) { // try the next master
          LOG.warn(
              "{} could not transfer leadership ({}): {}", setup.name(), reason, e.getMessage());
        }
      }
    }
  }

  /**
   * Returns the store that the log is applied to, for reads after {@link #readBarrier}. The
   * replicator owns it.
   */
  public LmdbStore store() {
    return machine.store();
  }

  /** For tests. */
  AcknowledgementFile acknowledgements() {
    return machine.acknowledgements();
  }

  /** For tests. */
  RaftServer.Division division() {
    return division;
  }

  /** For tests. */
  RaftLog log() {
    return division.getRaftLog();
  }

  @Override
  public CompletableFuture<byte[]> propose(byte[] command) {
    ticks.proposed(System.nanoTime());
    return batcher.propose(command);
  }

  @Override
  public CompletableFuture<Void> readBarrier() {
    long term = term();
    if (!isLeader() || term() != term) {
      return CompletableFuture.failedFuture(
          division.getInfo().isLeader()
              ? new ReplicationException(Kind.RETRY, "This master is not ready to lead")
              : new ReplicationException(Kind.NOT_LEADER, "This master is not the leader"));
    }
    CompletableFuture<Void> barrier =
        lease.barrier(term, memberships(), System.nanoTime(), RealWorld.INSTANCE.wallNs());
    if (!barrier.isDone()) {
      rpc.confirmLeadership();
    }
    return barrier;
  }

  private List<List<String>> memberships() {
    RaftConfiguration conf = division.getRaftConf();
    List<String> current = names(conf.getCurrentPeers());
    List<String> previous = names(conf.getPreviousPeers());
    return previous.isEmpty() ? List.of(current) : List.of(current, previous);
  }

  private static List<String> names(Collection<RaftPeer> peers) {
    return peers.stream().map(peer -> peer.getId().toString()).toList();
  }

  private CompletableFuture<List<byte[]>> append(Entry entry) {

    CompletableFuture<RaftClientReply> done;
    try {
      done = submitter.submitClientRequestAsync(request(entry.encode()));
    } catch (IOException e) {
      done = CompletableFuture.failedFuture(e);
    }
    CompletableFuture<List<byte[]>> result = new CompletableFuture<>();
    var _ =
        done.whenCompleteAsync(
                (reply, failure) -> {
                  if (reply != null && reply.isSuccess()) {

                    result.complete(
                        Entry.decodeReplies(
                            reply.getMessage().getContent().asReadOnlyByteBuffer()));
                  } else {
                    result.completeExceptionally(refusal(reply, failure));
                  }
                },
                replies)
            .whenComplete((reply, failure) -> {
              if (failure
                  != null) { // the callback above failed; do not leave the proposers waiting
                result.completeExceptionally(refusal(null, failure));
              }
            });
    return result;
  }

  private RaftClientRequest request(byte[] payload) {
    return RaftClientRequest.newBuilder()
        .setClientId(client)
        .setServerId(me)
        .setGroupId(group)
        .setCallId(calls.incrementAndGet())
        .setMessage(Message.valueOf(UnsafeByteOperations.unsafeWrap(ByteBuffer.wrap(payload))))
        .setType(RaftClientRequest.writeRequestType())
        .build();
  }

  private static ReplicationException refusal(
      @Nullable RaftClientReply reply, @Nullable Throwable failure) {
    NotLeaderException notLeader = reply == null ? null : reply.getNotLeaderException();
    if (notLeader != null) {
      return new ReplicationException(Kind.NOT_LEADER, "This master is not the leader");
    }
    return new ReplicationException(
        Kind.RETRY, "Replication failed: " + (reply == null ? failure : reply.getException()));
  }

  @Override
  public boolean isLeader() {
    return !closed && division.getInfo().isLeaderReady();
  }

  @Override
  public long term() {
    return division.getInfo().getCurrentTerm();
  }

  @Override
  public String leader() {
    RaftPeerId id = division.getInfo().getLeaderId();
    return id == null ? "" : id.toString();
  }

  @Override
  public Optional<List<LogBatch.Item>> appliedEntries(long after, int maxBytes) {
    return AppliedEntries.read(log(), after, appliedIndex(), maxBytes);
  }

  @Override
  public Applied lastLogged() {
    TermIndex last = log().getLastEntryTermIndex();
    return last == null ? machine.store().applied() : new Applied(last.getTerm(), last.getIndex());
  }

  @Override
  public long appliedIndex() {
    return machine.store().applied().index();
  }

  @Override
  public List<Member> members() {
    return division.getRaftConf().getCurrentPeers().stream()
        .map(p ->
            new Member(p.getId().toString(), setup.addressOf(p.getId().toString(), p.getAddress())))
        .toList();
  }

  @Override
  public List<String> reachable() {
    return List.copyOf(admin.respondedWithin(REACHABLE_MS));
  }

  @Override
  public Map<String, Long> committed() {
    return admin.committed();
  }

  @Override
  public @Nullable SlowDisk slowDisk() {
    long syncNs = disk.slowSyncNs();
    return syncNs == 0
        ? null
        : new SlowDisk(
            setup.dir().toAbsolutePath().toString(), TimeUnit.NANOSECONDS.toMillis(syncNs));
  }

  @Override
  public String snapshot() throws AshlarException {
    return admin.snapshot();
  }

  @Override
  public void transfer(String member) throws AshlarException {
    admin.awaitUpToDate(member);
    admin.transfer(member);
  }

  @Override
  public void add(Member member) throws AshlarException {
    admin.add(member);
  }

  @Override
  public void remove(String member) throws AshlarException {
    admin.remove(member);
  }

  @Override
  public void replace(String old, Member member) throws AshlarException {
    admin.replace(old, member);
  }

  @Override
  public void close() {
    if (closed) {
      return;
    }
    closed = true;
    ticker.interrupt();
    batcher.close();
    machine.stopping();
    closeQuietly(server);
    machine.acknowledgements().close();
    lease.expire(-1, System.nanoTime());
    replies.shutdown();
  }

  private static void closeQuietly(@Nullable RaftServer server) {
    if (server == null) {
      return;
    }
    // Ratis waits without a limit for its apply thread, which never ends once applying has failed.
    WorkerThread closing =
        new WorkerThread("raft-close")
            .start(() -> {
              try {
                server.close();
              } catch (IOException | RuntimeException e) {
                LOG.warn("Raft did not close cleanly: {}", e.toString());
              }
            });
    if (!closing.join(CLOSE_LIMIT)) {
      LOG.warn("Raft did not close within {} s", CLOSE_LIMIT.toSeconds());
    }
  }
}
