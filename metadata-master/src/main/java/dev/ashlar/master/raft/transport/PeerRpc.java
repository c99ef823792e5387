package dev.ashlar.master.raft.transport;

import dev.ashlar.master.raft.apply.LogStateMachine;
import dev.ashlar.master.raft.lease.ReadLease;
import dev.ashlar.master.raft.lease.VotePromise;
import dev.ashlar.master.raft.snapshot.SnapshotFiles;
import dev.ashlar.master.raft.snapshot.SnapshotManager;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.util.IOUtils;
import org.apache.ratis.util.TimeDuration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Raft transport between masters, which replaces the gRPC transport of Ratis. Each follower has
 * one outstanding request, sent on the calling thread. Entries that arrive meanwhile form a larger
 * batch, and each request wakes far fewer threads than with gRPC.
 */
public final class PeerRpc implements RaftServerRpc {
  private static final Logger LOG = LoggerFactory.getLogger(PeerRpc.class);

  /**
   * After this, the request is resent on a new connection: after a network fault, an old one may
   * stay silent for as long as the fault lasted. A resend to a follower with a slow disk is
   * harmless.
   */
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  /** The timeout of heartbeats, which need no disk. */
  private static final Duration HEARTBEAT_TIMEOUT = Duration.ofSeconds(1);

  /** How long a request waits for the local disk. By then its sender has retried. */
  private static final TimeDuration SYNC_LIMIT = TimeDuration.valueOf(10, TimeUnit.SECONDS);

  /**
   * Limits one chunk of a snapshot, and does not depend on the snapshot's size. The follower hashes
   * each chunk as it arrives. It only renames the files before its last reply, and restores its
   * store afterwards.
   */
  private static final Duration SNAPSHOT_TIMEOUT = Duration.ofMinutes(5);

  private static final long WATCH_MS = 100;
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(100);

  private final RaftServer raft;
  private final PeerRpcType type;
  private final PeerRpcType.Self self;
  private final PeerServer server;
  private final Map<RaftPeerId, PeerLink> links = new ConcurrentHashMap<>();
  private final Map<RaftPeerId, LogAppender> appenders = new ConcurrentHashMap<>();
  private final Set<RaftPeerId> sendingHeartbeat = ConcurrentHashMap.newKeySet();

  /** Followers to which a snapshot chunk is being sent. */
  private final Set<RaftPeerId> installing = ConcurrentHashMap.newKeySet();

  /** Followers that have not responded since a snapshot chunk failed to reach them. */
  private final Set<RaftPeerId> unresponsive = ConcurrentHashMap.newKeySet();

  private final Set<RaftPeerId> confirming = ConcurrentHashMap.newKeySet();
  private final VotePromise promise;
  private final Object appendLock = new Object();

  /** One mark for each request whose entries the log has not written yet. */
  private final Set<Object> unwritten = ConcurrentHashMap.newKeySet();

  private final WorkerThread watcher;
  private volatile boolean abstaining;

  public PeerRpc(RaftServer raft, PeerRpcType type, PeerRpcType.Self self) throws IOException {
    this.raft = raft;
    this.type = type;
    this.self = self;
    promise = new VotePromise(self.electionTimeout(), System.nanoTime());
    watcher = new WorkerThread(self.name() + "-raft-watch");
    server = new PeerServer(self.name(), self.address(), this::handle, self.credentials());
  }

  @Override
  public void start() throws IOException {
    server.start();
    watcher.every(Duration.ofMillis(WATCH_MS), this::watch);
  }

  @Override
  public void close() throws IOException {
    watcher.stop();
    links.values().forEach(PeerLink::close);
    server.close();
  }

  // Handles a request from another master.

  private MessageLite handle(PeerMessage message) throws IOException {
    byte[] body = message.body();
    return switch (message.kind()) {
      case PeerMessage.VOTE -> {
        RequestVoteRequestProto vote = RequestVoteRequestProto.parseFrom(body);
        requireAddressedToSelf(vote.getServerRequest());
        yield handleVote(vote);
      }
      case PeerMessage.APPEND -> {
        AppendEntriesRequestProto append = AppendEntriesRequestProto.parseFrom(body);
        requireAddressedToSelf(append.getServerRequest());
        long receivedNs = System.nanoTime();
        AppendEntriesReplyProto reply = handleAppend(append);
        yield LeaseFields.stating(reply, promise(append, reply, receivedNs));
      }
      case PeerMessage.SNAPSHOT -> {
        InstallSnapshotRequestProto snapshot = InstallSnapshotRequestProto.parseFrom(body);
        requireAddressedToSelf(snapshot.getServerRequest());
        yield handleInstallSnapshot(snapshot);
      }
      case PeerMessage.ELECTION -> {
        StartLeaderElectionRequestProto election = StartLeaderElectionRequestProto.parseFrom(body);
        requireAddressedToSelf(election.getServerRequest());
        yield raft.startLeaderElection(election);
      }
      default -> throw new IOException("Unknown request kind " + message.kind());
    };
  }

  private RequestVoteReplyProto handleVote(RequestVoteRequestProto request) throws IOException {
    if (request.getPreVote()) {
      return raft.requestVote(request);
    }
    if (!promise.beginVote(System.nanoTime())) {
      throw new IOException(self.name() + " has promised its leader not to vote yet");
    }
    try {
      return raft.requestVote(request);
    } finally {
      promise.endVote();
    }
  }

  /** Gives the promise that a leader asks for. Returns its length, or 0. */
  private long promise(
      AppendEntriesRequestProto request, AppendEntriesReplyProto reply, long receivedNs)
      throws IOException {
    if (!LeaseFields.asksPromise(request) || reply.getResult() == AppendResult.NOT_LEADER) {
      return 0;
    }
    DivisionInfo info = raft.getDivision(group(request.getServerRequest())).getInfo();
    return promise.give(request.getLeaderTerm(), info::getCurrentTerm, receivedNs);
  }

  /**
   * Rejects a request for another master. After an address mix-up, one master would count twice.
   */
  private void requireAddressedToSelf(RaftRpcRequestProto head) throws IOException {
    if (!head.getReplyId().toStringUtf8().equals(self.name())) {
      throw new IOException(
          "This is master " + self.name() + ", not " + head.getReplyId().toStringUtf8());
    }
  }

  /**
   * Handles an AppendEntries request. Ratis checks the leader's term, releases its lock and then
   * appends. Requests are therefore serialized here; otherwise an old leader's entries could
   * truncate acknowledged entries of a new leader. The leader relies on two more conditions before
   * the reply:
   *
   * <ul>
   *   <li>The entries are durable. Ratis does not wait for resent entries that it already has,
   *       although the first copy may still be unsynced. Its flush index is no proof either,
   *       because it falls only once the log has truncated the entries that they replace.
   *   <li>The term is still the leader's. If this master voted for another candidate meanwhile, it
   *       compared a log without these entries, and that candidate may lack them.
   * </ul>
   */
  private AppendEntriesReplyProto handleAppend(AppendEntriesRequestProto request)
      throws IOException {
    int count = request.getEntriesCount();
    if (count == 0) {
      return raft.appendEntries(request);
    }
    RaftServer.Division division = raft.getDivision(group(request.getServerRequest()));
    CompletableFuture<AppendEntriesReplyProto> appending;
    synchronized (appendLock) {
      appending = append(request);
    }
    AppendEntriesReplyProto reply =
        IOUtils.getFromFuture(appending, () -> "sync of the log", SYNC_LIMIT);
    if (reply.getResult() == AppendResult.SUCCESS) {
      awaitSynced(division.getRaftLog(), request.getEntries(count - 1).getIndex());
      if (division.getInfo().getCurrentTerm() != request.getLeaderTerm()) {
        throw new IOException("The term of this leader ended while its entries were written");
      }
    }
    return reply;
  }

  /** Appends, and tracks the request in {@link #unwritten} until the write finishes or fails. */
  private CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesRequestProto request)
      throws IOException {
    Object mark = new Object();
    unwritten.add(mark); // must precede the term check in Ratis: see requestVote
    boolean started = false;
    try {
      CompletableFuture<AppendEntriesReplyProto> appending = raft.appendEntriesAsync(request);
      started = true;
      return appending.whenComplete((reply, e) -> unwritten.remove(mark));
    } finally {
      if (!started) {
        unwritten.remove(mark); // Ratis is starting or installing a snapshot
      }
    }
  }

  /**
   * Handles an InstallSnapshot request. Ratis adopts the membership in a snapshot even from a stale
   * leader whose request it rejects, so the membership is removed from such requests. If a new
   * leader appears between this check and Ratis, its first entry, which waits for the lock, sets
   * the membership.
   *
   * <p>When a snapshot replaces the log, the log discards its pending writes.
   */
  private InstallSnapshotReplyProto handleInstallSnapshot(InstallSnapshotRequestProto request)
      throws IOException {
    RaftServer.Division division = raft.getDivision(group(request.getServerRequest()));
    synchronized (appendLock) {
      boolean past = request.getLeaderTerm() < division.getInfo().getCurrentTerm();
      InstallSnapshotReplyProto reply =
          raft.installSnapshot(
              past
                  ? request.toBuilder().clearLastRaftConfigurationLogEntryProto().build()
                  : request);
      if (request.getSnapshotChunk().getDone()
          && reply.getResult() == InstallSnapshotResult.SUCCESS) {
        unwritten.clear();
      }
      if (request.getSnapshotChunk().getFileChunksCount() > 0
          && request.getSnapshotChunk().getRequestIndex() == 0
          && reply.getResult() == InstallSnapshotResult.SUCCESS) {
        SnapshotFiles.deleteOtherTransfers(
            division.getRaftStorage().getStorageDir().getTmpDir().toPath(),
            request.getSnapshotChunk().getRequestId());
      }
      if (request.getSnapshotChunk().getFileChunksCount() > 0
          && reply.getResult() == InstallSnapshotResult.SUCCESS
          && division.getStateMachine() instanceof LogStateMachine machine) {
        machine.snapshots().received(request.getSnapshotChunk());
      }
      return reply;
    }
  }

  private static RaftGroupId group(RaftRpcRequestProto head) {
    return RaftGroupId.valueOf(head.getRaftGroupId().getId());
  }

  private void awaitSynced(RaftLog log, long index) throws IOException {
    long start = System.nanoTime();
    while (!unwritten.isEmpty() || log.getFlushIndex() < index) {
      if (watcher.isStopped()
          || System.nanoTime() - start > SYNC_LIMIT.toLong(TimeUnit.NANOSECONDS)) {
        throw new IOException("Entry " + index + " is not synced yet");
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
    }
  }

  // Outgoing requests.

  /** While this is set, this master asks for no votes. It still gives them. */
  public void abstain(boolean on) {
    abstaining = on;
  }

  /**
   * Refuses to request votes while entries from an earlier leader are still being written. A leader
   * counts its own log by the flush index of Ratis, which is unreliable during such writes (see
   * {@link #handleAppend}). No new ones can start, because the term has increased.
   */
  @Override
  public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
    if (!unwritten.isEmpty()) {
      throw new IOException("Entries from the previous leader are not written yet");
    }
    if (promise.binds(System.nanoTime())) {
      throw new IOException(self.name() + " has promised its leader not to stand yet");
    }
    if (abstaining) {
      throw new IOException("The disk of " + self.name() + " is slow, so others stand first");
    }
    return RequestVoteReplyProto.parseFrom(
        call(request.getServerRequest(), PeerMessage.VOTE, request, TIMEOUT));
  }

  @Override
  public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request)
      throws IOException {
    AppendEntriesReplyProto reply = sendAppend(request);
    if (reply.getResult() == AppendResult.NOT_LEADER) {
      throw rejected(RaftPeerId.valueOf(request.getServerRequest().getReplyId()));
    }
    return reply;
  }

  /**
   * Reports a follower's NOT_LEADER reply through a separate heartbeat. An appender would take
   * Ratis's lock to report it, and a leader that steps down holds that lock while it waits, for up
   * to 5 s, for its appenders to stop.
   */
  private IOException rejected(RaftPeerId follower) {
    LogAppender appender = appenders.get(follower);
    if (appender != null) {
      startHeartbeat(appender);
    }
    return new IOException(follower + " does not accept " + self.name() + " as its leader");
  }

  private AppendEntriesReplyProto sendAppend(AppendEntriesRequestProto request) throws IOException {
    ReadLease.Request sent =
        self.lease()
            .sending(request.getLeaderTerm(), System.nanoTime(), RealWorld.INSTANCE.wallNs());
    AppendEntriesReplyProto reply =
        AppendEntriesReplyProto.parseFrom(
            call(
                request.getServerRequest(),
                PeerMessage.APPEND,
                sent.asksPromise() ? LeaseFields.askingPromise(request) : request,
                request.getEntriesCount() == 0 ? HEARTBEAT_TIMEOUT : TIMEOUT));
    if (reply.getResult() != AppendResult.NOT_LEADER) {
      String follower = request.getServerRequest().getReplyId().toStringUtf8();
      self.lease().acknowledged(follower, sent, LeaseFields.promisedNs(reply));
    }
    return reply;
  }

  /**
   * Sends heartbeats for the reads that wait in the {@link ReadLease}. They bypass the appenders,
   * which wait for the followers' disks, and would send no entries while reads keep coming.
   */
  public void confirmLeadership() {
    appenders.values().forEach(this::startConfirmation);
  }

  private void startConfirmation(LogAppender appender) {
    RaftPeerId follower = appender.getFollowerId();
    if (appender.isRunning() && self.lease().awaits(follower.toString())) {
      startOnce(confirming, follower, "-raft-confirm-", () -> confirm(appender));
    }
  }

  private void confirm(LogAppender appender) {
    try {
      var _ = appendEntries(appender.newAppendEntriesRequest(CallId.getAndIncrement(), true));
    } catch (IOException | RuntimeException e) {
      LOG.debug(
          "{} is not confirmed by {}: {}", self.name(), appender.getFollowerId(), e.toString());
      LockSupport.parkNanos(RETRY_NS);
    } finally {
      confirming.remove(appender.getFollowerId());
    }
    startConfirmation(appender);
  }

  @Override
  public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request)
      throws IOException {
    RaftPeerId to = RaftPeerId.valueOf(request.getServerRequest().getReplyId());
    if (!unresponsive.contains(to)) {
      installing.add(to);
    }
    Optional<SnapshotManager> snapshots =
        request.getSnapshotChunk().getFileChunksCount() > 0
                && raft.getDivision(group(request.getServerRequest())).getStateMachine()
                    instanceof LogStateMachine machine
            ? Optional.of(machine.snapshots())
            : Optional.empty();
    byte[] answer;
    try {
      if (snapshots.filter(SnapshotManager::isDamaged).isPresent()) {
        throw new IOException("The snapshot of " + self.name() + " is damaged and being replaced");
      }
      answer = call(request.getServerRequest(), PeerMessage.SNAPSHOT, request, SNAPSHOT_TIMEOUT);
      snapshots.ifPresent(SnapshotManager::sending);
    } catch (IOException e) {
      unresponsive.add(to);
      if (request.getSnapshotChunk().getFileChunksList().stream().anyMatch(c -> c.getDone())) {
        snapshots.ifPresent(SnapshotManager::verifyAgain); // the follower has compared the checksum
      }
      LockSupport.parkNanos(RETRY_NS); // Ratis retries immediately, even if the follower is down
      throw e;
    } finally {
      installing.remove(to);
    }
    unresponsive.remove(to);
    InstallSnapshotReplyProto reply = InstallSnapshotReplyProto.parseFrom(answer);
    if (reply.getResult() == InstallSnapshotResult.NOT_LEADER) {
      LockSupport.parkNanos(RETRY_NS);
      throw rejected(to);
    }
    return reply;
  }

  @Override
  public StartLeaderElectionReplyProto startLeaderElection(StartLeaderElectionRequestProto request)
      throws IOException {
    return StartLeaderElectionReplyProto.parseFrom(
        call(request.getServerRequest(), PeerMessage.ELECTION, request, TIMEOUT));
  }

  private byte[] call(RaftRpcRequestProto head, byte kind, MessageLite message, Duration timeout)
      throws IOException {
    ByteString peer = head.getReplyId();
    PeerLink link =
        links.computeIfPresent(RaftPeerId.valueOf(peer), (id, old) -> link(id, old.address(), old));
    if (link == null) {
      throw new IOException("No address of master " + peer.toStringUtf8() + " is known");
    }
    return link.call(kind, message, timeout);
  }

  /** The latest address wins, because an earlier one may have been mistyped. */
  @Override
  public void addRaftPeers(Collection<RaftPeer> peers) {
    for (RaftPeer peer : peers) {
      links.compute(peer.getId(), (id, link) -> link(id, peer.getAddress(), link));
    }
  }

  private PeerLink link(RaftPeerId peer, String lastAddress, @Nullable PeerLink old) {
    String name = peer.toString();
    String address = self.others().getOrDefault(name, lastAddress);
    if (old != null) {
      if (old.address().equals(address)) {
        return old;
      }
      old.close();
    }
    return new PeerLink(name, address, self.credentials());
  }

  /** Does nothing, because {@link PeerLink} reconnects by itself. */
  @Override
  public void handleException(RaftPeerId id, Exception e, boolean reconnect) {}

  // Heartbeats to slow followers.

  /** Registers the appender that replicates this leader's log to a follower. */
  public void registerAppender(LogAppender appender) {
    appenders.put(appender.getFollowerId(), appender);
  }

  /** The last index that each voting follower has synced; empty unless this master leads. */
  public Map<String, Long> syncedByFollowers() {
    return appenders.values().stream()
        .filter(a -> a.getServer().getInfo().isLeader())
        .filter(a -> a.getServer().getRaftConf().getPeer(a.getFollowerId()) != null)
        .collect(
            Collectors.toMap(
                a -> a.getFollowerId().toString(), a -> a.getFollower().getMatchIndex()));
  }

  /**
   * Aborts pending requests. This master can follow a new leader only after all its appenders have
   * stopped, including those that wait for a dead follower.
   */
  @Override
  public void notifyNotLeader(RaftGroupId group) {
    appenders.clear();
    links.values().forEach(PeerLink::abortAll);
  }

  private void watch() {
    links.values().forEach(PeerLink::abortExpired);
    appenders.values().stream().filter(this::needsHeartbeat).forEach(this::startHeartbeat);
  }

  private void startHeartbeat(LogAppender appender) {
    startOnce(
        sendingHeartbeat, appender.getFollowerId(), "-raft-beat-", () -> sendHeartbeat(appender));
  }

  /** Starts a task unless the follower is in the set. The task must remove it from there. */
  private void startOnce(Set<RaftPeerId> running, RaftPeerId follower, String name, Runnable task) {
    if (running.add(follower)) {
      try {
        RealWorld.INSTANCE.startLight(self.name() + name + follower, task);
      } catch (RuntimeException | VirtualMachineError | LinkageError e) {
        running.remove(follower);
        throw e;
      }
    }
  }

  /**
   * Whether a follower needs a separate heartbeat. An appender has one outstanding request, so it
   * gets no response while the follower's disk is slow, and a leader without responses from a
   * majority steps down after an election timeout.
   */
  private boolean needsHeartbeat(LogAppender appender) {
    return appender.isRunning()
        && appender.getFollower().getLastRpcResponseTime().elapsedTimeMs()
            > appender.getServer().properties().minRpcTimeoutMs() / 2 + WATCH_MS / 2;
  }

  private void sendHeartbeat(LogAppender appender) {
    FollowerInfo follower = appender.getFollower();
    try {
      AppendEntriesReplyProto reply =
          sendAppend(appender.newAppendEntriesRequest(CallId.getAndIncrement(), true));
      follower.updateLastRpcResponseTime();
      unresponsive.remove(follower.getId());
      if (reply.getResult() == AppendResult.NOT_LEADER) {
        appender.onFollowerTerm(reply.getTerm());
      }
    } catch (IOException | RuntimeException e) {
      LOG.debug("{} has no response from {}: {}", self.name(), follower.getId(), e.toString());
      boolean joins = appender.getLeaderState().isFollowerBootstrapping(follower);
      if (joins && installing.contains(follower.getId())) {
        // A follower does not respond while it syncs the snapshot, which is slow on a slow disk.
        follower.updateLastRpcResponseTime();
      } else if (joins) {
        // Make Ratis check whether to give up on the joining master. By itself it checks only when
        // idle, and until then the membership cannot change.
        appender.getLeaderState().onFollowerSuccessAppendEntries(follower);
      }
    } finally {
      sendingHeartbeat.remove(appender.getFollowerId());
    }
  }

  @Override
  public InetSocketAddress getInetSocketAddress() {
    return self.address();
  }

  @Override
  public RpcType getRpcType() {
    return type;
  }
}
