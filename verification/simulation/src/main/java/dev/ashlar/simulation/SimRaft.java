package dev.ashlar.simulation;

import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.raft.ReplicationException;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.raft.lease.ReadLease;
import dev.ashlar.master.raft.lease.VotePromise;
import dev.ashlar.master.raft.replication.DiskStallDetector;
import dev.ashlar.master.raft.replication.TickSchedule;
import dev.ashlar.master.server.EmbeddedMaster;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.internal.archive.LogBatch;
import dev.ashlar.protocol.internal.disk.SlowDisk;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A small Raft implementation that replaces Apache Ratis for one run of a master. It exposes the
 * master to the same behavior: leaders and their unreplicated entries are lost, proposals end with
 * unknown outcomes, and entries are applied again after a crash. Reads use the production read
 * lease.
 */
final class SimRaft implements Replicator {
  private static final long MS = 1_000_000;
  private static final long TICK_NS = 100 * MS;
  private static final long HEARTBEAT_NS = 200 * MS;

  private static final long ELECTION_NS = 1_000 * MS;
  private static final long BATCH_DELAY_NS = 200_000;
  private static final long SYNC_NS = 1_000_000;
  private static final long SLOW_SYNC_NS = 800 * MS;
  private static final int BATCH = 64;

  private enum Role {
    FOLLOWER,
    CANDIDATE,
    LEADER
  }

  private record Proposal(byte[] command, CompletableFuture<byte[]> reply) {}

  private final String name;
  private final List<String> members;
  private final Map<String, SimRaft> running;
  private final RaftDisk disk;
  private final SimWorld world;
  private final SimNetwork network;
  private final ReplicationChecker agreement;
  private final Random random;
  private final Runnable io;
  private final DiskStallDetector stalls;

  private final ReadLease lease;
  private final VotePromise promise;
  private final TickSchedule ticks;
  private final List<Proposal> waiting = new ArrayList<>();
  private final TreeMap<Long, List<Proposal>> inFlight = new TreeMap<>();

  private final Map<String, Long> nextIndex = new HashMap<>();
  private final Map<String, Long> matchIndex = new HashMap<>();
  private final Map<String, Long> lastResponseNs = new HashMap<>();
  private final Set<String> votes = new HashSet<>();
  private Role role = Role.FOLLOWER;
  private String leader = "";
  private long lastLeaderContactNs;
  private long electionTimeoutNs;
  private long committed;
  private long firstOfTerm;
  private long lastHeartbeatNs;

  private boolean batching;
  private boolean dropReplies;

  /**
   * @param io run at each append to the log and before each sync; may kill the process
   */
  SimRaft(
      String name,
      List<String> members,
      Map<String, SimRaft> running,
      RaftDisk disk,
      SimWorld world,
      SimNetwork network,
      ReplicationChecker agreement,
      Random random,
      Runnable io) {
    this.io = io;
    this.name = name;
    this.members = members;
    this.running = running;
    this.disk = disk;
    this.world = world;
    this.network = network;
    this.agreement = agreement;
    this.random = random;
    committed = Math.max(0, disk.store().applied().index());
    stalls = new DiskStallDetector(RaftSettings.DEFAULT.diskLimit(), now());
    lease = new ReadLease(name, true, Runnable::run);
    promise = new VotePromise(Duration.ofNanos(ELECTION_NS), now());
    var _ = promise.give(0, () -> 0, now()); // like the delayed start of a real master
    ticks = new TickSchedule(now());
    running.put(name, this);
    resetElectionTimer();
    tick();
  }

  /** While set, proposals are applied but about half of their replies are lost. */
  void dropReplies(boolean on) {
    dropReplies = on;
  }

  private long now() {
    return world.nanoTime();
  }

  private void resetElectionTimer() {
    lastLeaderContactNs = now();
    electionTimeoutNs = ELECTION_NS + random.nextLong(ELECTION_NS);
  }

  private void later(long ns, Runnable action) {
    world
        .scheduler()
        .after(
            ns,
            () -> {
              if (world.process().dead()) {
                return;
              }
              long pause = world.process().pausedUntilNs() - world.nowNs();
              if (pause > 0) {
                later(pause, action);
              } else {
                action.run();
              }
            });
  }

  private void tick() {
    later(TICK_NS, this::tick);
    long now = now();
    DiskStallDetector.Action action =
        stalls.check(
            now,
            disk.last(),
            disk.synced(),
            role == Role.LEADER ? matchIndex : Map.of(),
            !leader.isEmpty());
    lease.expire(isLeader() ? disk.term : -1, now);
    if (action == DiskStallDetector.Action.HAND_OVER) {
      becomeFollower(disk.term, "");
    } else if (role == Role.LEADER) {
      if (now - lastHeartbeatNs >= HEARTBEAT_NS) {
        lastHeartbeatNs = now;
        others()
            .forEach(o -> {
              nextIndex.put(o, matchIndex.getOrDefault(o, 0L) + 1);
              replicate(o);
            });
      }
      if (isLeader() && ticks.isDue(now, stalls.needsProbe())) {
        var _ = propose(EmbeddedMaster.tick());
      }
      if (others().stream()
                  .filter(o -> now - lastResponseNs.getOrDefault(o, now) < 4 * ELECTION_NS)
                  .count()
              + 1
          <= members.size() / 2) {
        becomeFollower(disk.term, "");
      }
    } else if (now - lastLeaderContactNs >= electionTimeoutNs) {
      leader = "";
      if (action == DiskStallDetector.Action.NONE) {
        startElection();
      }
    }
  }

  /** A slow disk runs one sync after another, and a new entry waits for the next to begin. */
  private long syncNs() {
    return disk.slow ? 2 * SLOW_SYNC_NS - Math.floorMod(now(), SLOW_SYNC_NS) : SYNC_NS;
  }

  @Override
  public @Nullable SlowDisk slowDisk() {
    return stalls.slowSyncNs() == 0 ? null : new SlowDisk("/" + name, stalls.slowSyncNs() / MS);
  }

  private List<String> others() {
    return members.stream().filter(m -> !m.equals(name)).toList();
  }

  /** Runs an action on another master if the message arrives. */
  private void send(String other, java.util.function.Consumer<SimRaft> action) {
    network.datagram(
        name,
        other,
        () -> {
          SimRaft r = running.get(other);
          if (r != null && !r.world.process().dead()) {
            r.later(0, () -> action.accept(r));
          }
        });
  }

  /** Like {@link #send}, for a message that is no reply, and so needs the other's Raft port. */
  private void request(String other, java.util.function.Consumer<SimRaft> action) {
    if (network.admits(name, other + ":2", false)) {
      send(other, action);
    }
  }

  private void startElection() {
    role = Role.CANDIDATE;
    disk.term++;
    disk.votedFor = name;
    votes.clear();
    votes.add(name);
    leader = "";
    resetElectionTimer();
    long term = disk.term;
    long last = disk.last();
    long lastTerm = disk.termAt(last);
    others().forEach(o -> request(o, r -> r.onVoteRequest(name, term, last, lastTerm)));
    maybeBecomeLeader();
  }

  private void onVoteRequest(String candidate, long term, long last, long lastTerm) {
    if (role == Role.LEADER || promise.binds(now())) {
      return; // read leases depend on this refusal
    }
    if (term > disk.term) {
      becomeFollower(term, "");
    }
    boolean upToDate =
        lastTerm > disk.termAt(disk.last())
            || lastTerm == disk.termAt(disk.last()) && last >= disk.last();
    if (term == disk.term
        && upToDate
        && (disk.votedFor.isEmpty() || disk.votedFor.equals(candidate))) {
      disk.votedFor = candidate;
      resetElectionTimer();
      send(candidate, r -> r.onVote(name, term));
    }
  }

  private void onVote(String by, long term) {
    if (role == Role.CANDIDATE && term == disk.term) {
      votes.add(by);
      maybeBecomeLeader();
    }
  }

  private void maybeBecomeLeader() {
    if (role != Role.CANDIDATE || votes.size() <= members.size() / 2) {
      return;
    }
    role = Role.LEADER;
    leader = name;
    nextIndex.clear();
    matchIndex.clear();
    lastResponseNs.clear();
    others()
        .forEach(o -> {
          nextIndex.put(o, disk.last() + 1);
          matchIndex.put(o, 0L);
          lastResponseNs.put(o, now());
        });
    lastHeartbeatNs = now();
    agreement.leads(name, disk.term);
    firstOfTerm = append(List.of());
  }

  private void becomeFollower(long term, String newLeader) {
    if (term > disk.term) {
      disk.term = term;
      disk.votedFor = "";
    }
    if (role == Role.LEADER) {
      List<Proposal> lost = new ArrayList<>(waiting);
      waiting.clear();
      inFlight.values().forEach(lost::addAll);
      inFlight.clear();

      lost.forEach(p -> p.reply.completeExceptionally(retry("This master leads no longer")));
    }
    role = Role.FOLLOWER;
    leader = newLeader;
    resetElectionTimer();
  }

  private static ReplicationException retry(String reason) {
    return new ReplicationException(ReplicationException.Kind.RETRY, reason);
  }

  /** Appends an entry of this term. Returns its index. */
  private long append(List<Proposal> proposals) {
    List<byte[]> commands = new ArrayList<>();
    for (Proposal p : proposals) {
      commands.add(p.command);
    }
    disk.append(new RaftDisk.Entry(disk.term, world.wallNs(), commands));
    if (!survivesIo()) {
      return disk.last();
    }
    long index = disk.last();
    inFlight.put(index, proposals);

    long term = disk.term;
    later(
        syncNs(),
        () -> {
          if (disk.term == term && role == Role.LEADER && survivesIo()) {
            disk.synced(index);
            advanceCommitIndex();
          }
        });
    others().forEach(this::replicate);
    return index;
  }

  /** Passes a crash point, and returns whether the process survived. */
  private boolean survivesIo() {
    io.run();
    return !world.process().dead();
  }

  private void replicate(String other) {
    long from = nextIndex.getOrDefault(other, disk.last() + 1);
    long to = Math.min(disk.last(), from + BATCH - 1);
    List<RaftDisk.Entry> entries = new ArrayList<>();
    for (long i = from; i <= to; i++) {
      entries.add(disk.entry(i));
    }
    nextIndex.put(other, to + 1);
    long term = disk.term;
    long before = from - 1;
    long beforeTerm = disk.termAt(before);
    long commit = committed;
    ReadLease.Request request = lease.sending(term, now(), world.wallNs());
    request(
        other,
        r -> {
          r.onAppendEntries(name, term, before, beforeTerm, entries, commit);
          r.acknowledge(name, request);
        });
  }

  /** Answers without waiting for the disk, like the separate heartbeats of the real transport. */
  private void acknowledge(String from, ReadLease.Request request) {
    if (disk.term == request.term() && !world.process().dead()) {
      long promisedNs =
          request.asksPromise() ? promise.give(request.term(), () -> disk.term, now()) : 0;
      send(from, r -> r.lease.acknowledged(name, request, promisedNs));
    }
  }

  private void onAppendEntries(
      String from,
      long term,
      long before,
      long beforeTerm,
      List<RaftDisk.Entry> entries,
      long commit) {
    if (term < disk.term) {
      long currentTerm = disk.term;
      send(from, r -> r.onAppendResponse(name, currentTerm, false, 0));
      return;
    }
    if (term > disk.term || role != Role.FOLLOWER || !leader.equals(from)) {
      becomeFollower(term, from);
    }
    lastLeaderContactNs = now();
    if (before > disk.last() || disk.termAt(before) != beforeTerm) {
      long hint = Math.min(disk.last(), before - 1);
      send(from, r -> r.onAppendResponse(name, term, false, hint));
      return;
    }
    long index = before;
    for (RaftDisk.Entry e : entries) {
      index++;
      if (index <= disk.last() && disk.termAt(index) != e.term()) {
        if (index <= committed) {
          throw new Violation(name + " would lose committed entry " + index);
        }
        disk.truncateFrom(index);
      }
      if (index > disk.last()) {
        disk.append(e);
        if (!survivesIo()) {
          return;
        }
      }
    }
    long reached = index;
    later(
        syncNs(),
        () -> {
          if (disk.term != term || disk.last() < reached || !survivesIo()) {
            return;
          }
          disk.synced(reached);
          commit(Math.min(commit, reached));
          send(from, r -> r.onAppendResponse(name, term, true, reached));
        });
  }

  private void onAppendResponse(String by, long term, boolean good, long index) {
    if (term > disk.term) {
      becomeFollower(term, "");
      return;
    }
    if (role != Role.LEADER || term != disk.term) {
      return;
    }
    lastResponseNs.put(by, now());
    if (good) {
      matchIndex.merge(by, index, Math::max);
      advanceCommitIndex();
      if (nextIndex.getOrDefault(by, 0L) <= disk.last()) {
        replicate(by);
      }
    } else {
      nextIndex.put(by, Math.max(1, Math.max(matchIndex.getOrDefault(by, 0L), index) + 1));
      replicate(by);
    }
  }

  private void advanceCommitIndex() {
    List<Long> reached = new ArrayList<>(List.of(disk.synced()));
    others().forEach(o -> reached.add(matchIndex.getOrDefault(o, 0L)));
    reached.sort(null);
    // Like Ratis, a leader commits only what it has synced itself.
    long majority = Math.min(disk.synced(), reached.get((members.size() - 1) / 2));
    if (majority > committed && disk.termAt(majority) == disk.term) {
      commit(majority);
    }
  }

  private void commit(long to) {
    while (committed < to && committed < disk.last()) {
      committed++;
      apply(committed);
    }
  }

  private void apply(long index) {
    RaftDisk.Entry entry = disk.entry(index);
    List<byte[]> replies = new ArrayList<>();
    try (WriteTxn txn = disk.store().write()) {
      for (byte[] command : entry.commands()) {
        replies.add(disk.applier.apply(txn, entry.timeNs(), command));
      }
      agreement.applied(name, index, entry, replies);
      txn.setApplied(new Applied(entry.term(), index));
      txn.commit();
    }
    disk.applied(index);

    List<Proposal> proposals = inFlight.remove(index);
    if (proposals != null) {
      answer(proposals, replies);
    }
  }

  private void answer(List<Proposal> proposals, List<byte[]> replies) {
    int n = 0;
    for (Proposal p : proposals) {
      byte[] reply = replies.get(n++);
      if (dropReplies && random.nextBoolean()) {
        p.reply.completeExceptionally(retry("The reply is not known any more; repeat the command"));
      } else {
        p.reply.complete(reply);
      }
    }
  }

  @Override
  public CompletableFuture<byte[]> propose(byte[] command) {
    ticks.proposed(now());
    return enqueue(new Proposal(command, new CompletableFuture<>()));
  }

  private CompletableFuture<byte[]> enqueue(Proposal p) {
    if (world.process().dead()) {
      return p.reply;
    }
    if (role != Role.LEADER) {
      return CompletableFuture.failedFuture(
          new ReplicationException(ReplicationException.Kind.NOT_LEADER, "not the leader"));
    }
    waiting.add(p);
    if (!batching) {
      batching = true;
      later(
          BATCH_DELAY_NS,
          () -> {
            batching = false;
            if (role == Role.LEADER && !waiting.isEmpty()) {
              List<Proposal> batch = List.copyOf(waiting);
              waiting.clear();
              append(batch);
            }
          });
    }
    return p.reply;
  }

  @Override
  public CompletableFuture<Void> readBarrier() {
    if (world.process().dead()) {
      return new CompletableFuture<>();
    }
    if (!isLeader()) {
      return CompletableFuture.failedFuture(
          role == Role.LEADER
              ? retry("not ready to lead")
              : new ReplicationException(ReplicationException.Kind.NOT_LEADER, "not the leader"));
    }
    CompletableFuture<Void> barrier =
        lease.barrier(disk.term, List.of(members), now(), world.wallNs());
    if (!barrier.isDone()) {
      others().forEach(this::replicate);
    }
    return barrier;
  }

  @Override
  public boolean isLeader() {
    return role == Role.LEADER && committed >= firstOfTerm;
  }

  @Override
  public long term() {
    return disk.term;
  }

  @Override
  public String leader() {
    return leader;
  }

  @Override
  public Optional<List<LogBatch.Item>> appliedEntries(long after, int maxBytes) {
    return Optional.of(disk.entries(after, appliedIndex(), maxBytes));
  }

  @Override
  public long appliedIndex() {
    return disk.store().applied().index();
  }

  @Override
  public List<Member> members() {
    return members.stream().map(m -> new Member(m, m + ":2")).toList();
  }

  @Override
  public List<String> reachable() {
    return others().stream()
        .filter(o ->
            role == Role.LEADER && now() - lastResponseNs.getOrDefault(o, now()) < 3 * ELECTION_NS)
        .toList();
  }

  @Override
  public Map<String, Long> committed() {
    return Map.of();
  }

  @Override
  public String snapshot() {
    return "";
  }

  @Override
  public void transfer(String member) {
    long term = disk.term;
    var _ = lease.suspend();
    later(
        VotePromise.MAX_LENGTH.toNanos() + 100 * MS,
        () -> {
          lease.resume();
          invite(member, term);
        });
  }

  private void invite(String member, long term) {
    if (role == Role.LEADER && disk.term == term) {
      becomeFollower(term, "");
      request(
          member,
          r -> {
            if (r.disk.term == term) {
              r.startElection();
            }
          });
    }
  }

  @Override
  public void add(Member member) {}

  @Override
  public void remove(String member) {}

  @Override
  public void replace(String old, Member member) {}

  @Override
  public void close() {
    running.remove(name, this);
  }
}
