package dev.ashlar.master.raft.lease;

import dev.ashlar.master.raft.ReplicationException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Decides when a leader may answer a read from its own store. A majority, which may include the
 * leader, must show that no later leader existed when the read arrived. A follower shows that in
 * one of two ways:
 *
 * <ul>
 *   <li>Its {@link VotePromise} still runs. The leader counts from when it sent the request, and
 *       leaves a margin for the drift of clocks. It counts on both the monotonic clock, which
 *       stands still while the machine is suspended, and the wall clock, which may be set back.
 *       Such a read waits for nothing.
 *   <li>It acknowledges a request that was sent after the read arrived. This needs no clock.
 * </ul>
 *
 * <p>Acknowledgements count only in their own term. Thread-safe.
 */
public final class ReadLease {
  private static final int LEASE_PERCENT = 70;
  static final int MAX_WAITING = 8192;
  static final Duration MAX_WAIT = Duration.ofSeconds(5);

  /**
   * A heartbeat or a batch of entries on its way to a follower.
   *
   * @param number orders requests and reads, even while the clock stands still
   */
  public record Request(
      long term, long number, long sentNs, long sentWallNs, boolean asksPromise) {}

  /** The end of a promise on each of the two clocks. */
  private record Promise(long untilNs, long untilWallNs) {
    boolean runs(long nowNs, long wallNs) {
      return untilNs - nowNs > 0 && untilWallNs > wallNs;
    }
  }

  /**
   * @param afterRequest the number of the last request before the read
   */
  private record Read(
      long term,
      List<List<String>> memberships,
      long afterRequest,
      long arrivedNs,
      CompletableFuture<Void> done) {}

  private final String self;
  private final boolean enabled;
  private final Executor replies;

  /** By follower, the latest request that it has acknowledged in {@link #term}. */
  private final Map<String, Long> acknowledged = new HashMap<>();

  private final Map<String, Promise> promises = new HashMap<>();
  private final Deque<Read> waiting = new ArrayDeque<>();
  private long term = -1;
  private long requests;
  private boolean suspended;

  /**
   * @param enabled if false, no promise is asked for, and so every read waits for followers
   * @param replies completes the reads that have waited
   */
  public ReadLease(String self, boolean enabled, Executor replies) {
    this.self = self;
    this.enabled = enabled;
    this.replies = replies;
  }

  /** Must be called before a request is sent. */
  public synchronized Request sending(long leaderTerm, long nowNs, long wallNs) {
    return new Request(leaderTerm, ++requests, nowNs, wallNs, enabled && !suspended);
  }

  /**
   * Records that a follower has accepted this master as the leader of the request's term.
   *
   * @param promisedNs the length of its promise, or 0
   */
  public void acknowledged(String follower, Request request, long promisedNs) {
    List<Read> confirmed = new ArrayList<>();
    synchronized (this) {
      if (request.term < term) {
        return;
      }
      if (request.term > term) {
        term = request.term;
        acknowledged.clear();
        promises.clear();
      }
      acknowledged.merge(follower, request.number, Math::max);
      if (promisedNs > 0) {
        long lengthNs = promisedNs * LEASE_PERCENT / 100;
        Promise promise = new Promise(request.sentNs + lengthNs, request.sentWallNs + lengthNs);
        promises.merge(follower, promise, (a, b) -> a.untilNs - b.untilNs > 0 ? a : b);
      }
      while (!waiting.isEmpty() && isConfirmed(waiting.getFirst())) {
        confirmed.add(waiting.removeFirst());
      }
    }
    confirmed.forEach(read -> replies.execute(() -> read.done.complete(null)));
  }

  /**
   * Completes when a read may be answered. If that is not at once, the caller should send
   * heartbeats.
   *
   * @param leaderTerm a term in which this master led, and had applied all earlier entries, after
   *     the read arrived
   * @param memberships the voting members; two lists while the membership changes
   */
  public synchronized CompletableFuture<Void> barrier(
      long leaderTerm, List<List<String>> memberships, long nowNs, long wallNs) {
    Predicate<String> bound =
        member ->
            leaderTerm == term
                && Stream.ofNullable(promises.get(member)).anyMatch(p -> p.runs(nowNs, wallNs));
    if (hasMajority(memberships, bound)) {
      return CompletableFuture.completedFuture(null);
    }
    if (waiting.size() == MAX_WAITING) {
      return CompletableFuture.failedFuture(retry("Too many reads wait for the other masters"));
    }
    waiting.add(new Read(leaderTerm, memberships, requests, nowNs, new CompletableFuture<>()));
    return waiting.getLast().done;
  }

  private boolean isConfirmed(Read read) {
    return read.term == term
        && hasMajority(read.memberships, member -> hasAnsweredAfter(member, read));
  }

  private boolean hasAnsweredAfter(String follower, Read read) {
    return acknowledged.getOrDefault(follower, 0L) > read.afterRequest;
  }

  private boolean hasMajority(List<List<String>> memberships, Predicate<String> supports) {
    for (List<String> members : memberships) {
      int supporters = 0;
      for (String member : members) {
        supporters += member.equals(self) || supports.test(member) ? 1 : 0;
      }
      if (2 * supporters <= members.size()) {
        return false;
      }
    }
    return true;
  }

  /** Whether a waiting read needs another heartbeat to this follower. */
  public synchronized boolean awaits(String follower) {
    return !waiting.isEmpty() && !hasAnsweredAfter(follower, waiting.getLast());
  }

  /**
   * Fails the reads of other terms, and those that have waited too long. Call it regularly.
   *
   * @param leaderTerm -1 if this master does not lead
   */
  public void expire(long leaderTerm, long nowNs) {
    List<Read> failed = new ArrayList<>();
    synchronized (this) {
      while (!waiting.isEmpty()
          && (waiting.getFirst().term != leaderTerm
              || nowNs - waiting.getFirst().arrivedNs > MAX_WAIT.toNanos())) {
        failed.add(waiting.removeFirst());
      }
    }
    for (Read read : failed) {
      read.done.completeExceptionally(retry("No majority has confirmed that this master leads"));
    }
  }

  private static ReplicationException retry(String reason) {
    return new ReplicationException(ReplicationException.Kind.RETRY, reason);
  }

  /**
   * Stops asking for promises, so that the followers can elect a successor.
   *
   * @return whether a follower may still be bound
   */
  public synchronized boolean suspend() {
    suspended = true;
    return !promises.isEmpty();
  }

  public synchronized void resume() {
    suspended = false;
  }
}
