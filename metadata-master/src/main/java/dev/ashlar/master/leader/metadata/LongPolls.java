package dev.ashlar.master.leader.metadata;

import dev.ashlar.master.leader.metadata.ParkedPolls.Poll;
import dev.ashlar.master.query.PosixQueries;
import dev.ashlar.master.state.lease.ChangeReader;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Parks long-poll requests until the state changes in a way that concerns them. Thread-safe; runs
 * one thread while any request waits.
 */
public final class LongPolls {
  private static final int MAX_WAITING = 16_384;

  /** Also bounds how long a request stays with a master that has lost its leadership. */
  private static final int MAX_WAIT_MS = 15_000;

  private static final long MIN_PAUSE_NS = 1_000_000;

  /** The pause after a round, in multiples of its duration: many polls cannot occupy a core. */
  private static final int PAUSE_FACTOR = 4;

  private final StoreReader store;
  private final World world;
  private final World.Signal changed;
  private final ChangeReader changes = new ChangeReader();
  private final List<Poll> arrivals = new ArrayList<>();

  /** Includes the requests that the polling thread has taken over. */
  private int waiting;

  LongPolls(StoreReader store, World world) {
    this.store = store;
    this.world = world;
    this.changed = world.signal();
  }

  /** Call after a command was applied. */
  void stateChanged() {
    changed.raise();
  }

  /** Call after the read barrier. */
  public CompletableFuture<MasterReply> answer(PosixRequest request) {
    long waitNs = TimeUnit.MILLISECONDS.toNanos(Math.clamp(request.waitMs(), 0, MAX_WAIT_MS));
    CompletableFuture<MasterReply> reply = new CompletableFuture<>();
    try {
      PosixQueries.Evaluation result = store.read(t -> PosixQueries.evaluate(t, changes, request));
      // Only a lagging watcher is answered at once. Others are rate-limited, even with changes.
      boolean urgent =
          result.reply() instanceof PosixReply.ChangePage page
              ? page.gap() || page.more()
              : result.news();
      if (urgent || waitNs == 0) {
        reply.complete(result.reply());
      } else {
        park(new Poll(result.news() ? request : result.next(), world.nanoTime() + waitNs, reply));
      }
    } catch (Refusal refusal) {
      reply.completeExceptionally(refusal.exception());
    } catch (RuntimeException | VirtualMachineError e) {
      reply.completeExceptionally(unreadable(e));
    }
    return reply;
  }

  private synchronized void park(Poll poll) {
    if (waiting == MAX_WAITING) {
      poll.reply.completeExceptionally(
          new AshlarException(
              ErrorCode.RETRY, "Too many clients are waiting for locks or changes"));
      return;
    }
    if (waiting == 0) {
      world.startLight("master-long-polls", this::run);
    }
    waiting++;
    arrivals.add(poll);
    changed.raise(); // the state may have changed since the first evaluation
  }

  private void run() {
    ParkedPolls parked = new ParkedPolls(changes, world.nanoTime());
    while (true) {
      long startNs = world.nanoTime();
      List<Poll> added = takeArrivals();
      try {
        store.inspect(t -> parked.round(t, added, startNs));
      } catch (RuntimeException | VirtualMachineError e) {
        fail(parked, added, unreadable(e));
      }
      synchronized (this) {
        waiting = parked.size() + arrivals.size();
        if (waiting == 0) {
          return;
        }
      }
      try {
        world.sleep(
            Math.clamp(
                PAUSE_FACTOR * (world.nanoTime() - startNs), MIN_PAUSE_NS, 100 * MIN_PAUSE_NS));
        var _ =
            changed.await(parked.size() == 0 ? 0 : Math.max(0, parked.dueNs() - world.nanoTime()));
      } catch (InterruptedException e) {
        synchronized (this) {
          fail(
              parked,
              takeArrivals(),
              new AshlarException(ErrorCode.RETRY, "This master is stopping", e));
          waiting = 0;
        }
        return;
      }
    }
  }

  private synchronized List<Poll> takeArrivals() {
    List<Poll> taken = List.copyOf(arrivals);
    arrivals.clear();
    return taken;
  }

  private static void fail(ParkedPolls parked, List<Poll> others, AshlarException failure) {
    parked.failAll(failure);
    others.forEach(poll -> poll.reply.completeExceptionally(failure));
  }

  /** The error for a poll that cannot read the store, for example because it was closed. */
  private static AshlarException unreadable(Throwable cause) {
    return new AshlarException(
        ErrorCode.RETRY, "The master cannot read its metadata: " + cause, cause);
  }
}
