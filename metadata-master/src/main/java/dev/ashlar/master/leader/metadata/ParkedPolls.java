package dev.ashlar.master.leader.metadata;

import dev.ashlar.master.query.PosixQueries;
import dev.ashlar.master.state.lease.ChangeLog;
import dev.ashlar.master.state.lease.ChangeReader;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.message.PosixRequest.ReadChanges;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * The long polls that wait on this leader, indexed by the events that can end their wait. A change
 * therefore costs work only for the polls that it concerns. Not thread-safe.
 *
 * <p>Watchers with pending changes share a limited rate of replies: the more there are, the more
 * changes each reply carries.
 */
final class ParkedPolls {
  /**
   * Limits early replies to 250 a second for all watchers. Each is answered by its deadline anyway.
   */
  private static final long REPLY_INTERVAL_NS = 4_000_000;

  private static final int REPLY_BURST = 32;

  /** A request that waits. */
  static final class Poll {
    final CompletableFuture<MasterReply> reply;
    private final long deadlineNs;
    private PosixRequest request;
    private long dueNs;
    private long id;
    private boolean hasNews;

    Poll(PosixRequest request, long deadlineNs, CompletableFuture<MasterReply> reply) {
      this.request = request;
      this.deadlineNs = deadlineNs;
      this.reply = reply;
    }
  }

  private final ChangeReader changes;
  private final NavigableSet<Poll> byDueTime =
      new TreeSet<>(
          (a, b) -> a.dueNs != b.dueNs ? Long.signum(a.dueNs - b.dueNs) : Long.compare(a.id, b.id));
  private final Map<Long, Set<Poll>> byInode = new HashMap<>();
  private final Map<Long, Set<Poll>> byClientLease = new HashMap<>();

  /** Polls for a lock or a lease, which only clients that are blocked send. */
  private final Set<Poll> blocked = new LinkedHashSet<>();

  /** The change log position up to which idle watchers have no relevant change. */
  private long position;

  private long nextReplyNs;
  private long lastId;

  ParkedPolls(ChangeReader changes, long nowNs) {
    this.changes = changes;
    nextReplyNs = nowNs - REPLY_BURST * REPLY_INTERVAL_NS;
  }

  int size() {
    return byDueTime.size();
  }

  /** When the next round is due, if nothing changes. There must be a poll. */
  long dueNs() {
    return byDueTime.first().dueNs;
  }

  /** Adds new polls, and answers all that have a result or have reached their deadline. */
  void round(Tables t, List<Poll> arrivals, long nowNs) {
    followChanges(t, nowNs);
    for (Poll poll : arrivals) {
      poll.id = ++lastId;
      poll.dueNs = poll.deadlineNs;
      byDueTime.add(poll);
      index(poll, true);
      evaluate(t, poll, nowNs);
    }
    for (long clientLease : PosixQueries.recalled(t)) {
      List.copyOf(byClientLease.getOrDefault(clientLease, Set.of()))
          .forEach(poll -> evaluate(t, poll, nowNs));
    }
    List.copyOf(blocked).forEach(poll -> evaluate(t, poll, nowNs));
    while (!byDueTime.isEmpty() && dueNs() - nowNs <= 0) {
      Poll poll = byDueTime.first();
      if (!poll.hasNews && poll.request instanceof ReadChanges m) {
        poll.request = m.from(position);
      }
      evaluate(t, poll, nowNs);
    }
  }

  /** Reads each new change once, and schedules the watchers that it concerns. */
  private void followChanges(Tables t, long nowNs) {
    long end = ChangeReader.end(t);
    if (!ChangeReader.reaches(t, position)) {
      for (Poll poll : List.copyOf(byDueTime)) {
        if (!poll.hasNews && poll.request instanceof ReadChanges m) {
          schedule(poll, m.from(position), nowNs); // it gets a gap
        }
      }
    } else {
      while (position < end && !byDueTime.isEmpty()) {
        ChangeReader.Entry entry = changes.at(t, position);
        for (Poll poll : candidates(entry.row())) {
          if (!poll.hasNews && poll.request instanceof ReadChanges m && entry.row().matches(m)) {
            schedule(poll, m.from(position), nowNs);
          }
        }
        position = entry.next();
      }
    }
    position = end;
  }

  private List<Poll> candidates(ChangeLog.Row row) {
    if (row.isCut() || row.isDirectoryMove()) {
      return List.copyOf(byDueTime);
    }
    List<Poll> polls =
        new ArrayList<>(byInode.getOrDefault(row.change().entry().inode(), Set.of()));
    for (long ancestor : row.ancestors()) {
      polls.addAll(byInode.getOrDefault(ancestor, Set.of()));
    }
    return polls;
  }

  /** Schedules the reply to a watcher with changes in the next free slot of the rate limit. */
  private void schedule(Poll poll, ReadChanges request, long nowNs) {
    index(poll, false);
    poll.request = request;
    poll.hasNews = true;
    long earliestNs = nowNs - REPLY_BURST * REPLY_INTERVAL_NS;
    long slotNs = nextReplyNs - earliestNs > 0 ? nextReplyNs : earliestNs;
    if (slotNs - poll.dueNs < 0) {
      nextReplyNs = slotNs + REPLY_INTERVAL_NS;
      byDueTime.remove(poll);
      poll.dueNs = slotNs;
      byDueTime.add(poll);
    }
  }

  private void evaluate(Tables t, Poll poll, long nowNs) {
    try {
      PosixQueries.Evaluation result = PosixQueries.evaluate(t, changes, poll.request);
      if (poll.dueNs - nowNs <= 0 || (result.news() && !(poll.request instanceof ReadChanges))) {
        remove(poll);
        poll.reply.complete(result.reply());
      } else if (result.news() && poll.request instanceof ReadChanges m) {
        schedule(poll, m, nowNs);
      }
    } catch (Refusal refusal) {
      remove(poll);
      poll.reply.completeExceptionally(refusal.exception());
    }
  }

  private void remove(Poll poll) {
    byDueTime.remove(poll);
    index(poll, false);
  }

  private void index(Poll poll, boolean add) {
    switch (poll.request) {
      case ReadChanges m -> {
        for (long inode : Objects.requireNonNullElse(m.files(), new long[] {m.inode()})) {
          index(byInode, inode, poll, add);
        }
      }
      case PosixRequest.AwaitRecalls m -> index(byClientLease, m.clientLease(), poll, add);
      case PosixRequest.AwaitLease _, PosixRequest.TestLock _ -> {
        var _ = add ? blocked.add(poll) : blocked.remove(poll);
      }
    }
  }

  private static void index(Map<Long, Set<Poll>> index, long key, Poll poll, boolean add) {
    if (add) {
      index.computeIfAbsent(key, _ -> new LinkedHashSet<>()).add(poll);
    } else {
      index.computeIfPresent(
          key, (_, polls) -> polls.remove(poll) && polls.isEmpty() ? null : polls);
    }
  }

  void failAll(AshlarException failure) {
    for (Poll poll : List.copyOf(byDueTime)) {
      remove(poll);
      poll.reply.completeExceptionally(failure);
    }
  }
}
