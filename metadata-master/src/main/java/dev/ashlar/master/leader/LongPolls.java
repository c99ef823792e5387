package dev.ashlar.master.leader;

import dev.ashlar.master.state.posix.PosixQueries;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Parks requests until the state has news for them. Thread-safe; runs one thread while any request
 * waits.
 */
public final class LongPolls {
  private static final int MAX_WAITING = 16_384;

  /** Also bounds how long a request stays with a master that has lost its leadership. */
  private static final int MAX_WAIT_MS = 2_000;

  private static final long MIN_PAUSE_NS = 1_000_000;

  /** The pause after a round, in multiples of its duration: many polls cannot occupy a core. */
  private static final int PAUSE_FACTOR = 4;

  private record Parked(
      PosixRequest request, long deadlineNs, CompletableFuture<MasterReply> reply) {}

  private final Metadata metadata;
  private final World world;
  private final World.Signal changed;
  private final List<Parked> parked = new ArrayList<>();

  /** Includes the requests that the thread is evaluating. */
  private int waiting;

  LongPolls(Metadata metadata, World world) {
    this.metadata = metadata;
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
    evaluate(new Parked(request, world.nanoTime() + waitNs, reply)).ifPresent(this::park);
    return reply;
  }

  private synchronized void park(Parked poll) {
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
    parked.add(poll);
    changed.raise(); // the state may have changed since the first evaluation
  }

  /** Answers the request, or returns it if it must wait. */
  private Optional<Parked> evaluate(Parked poll) {
    try {
      PosixQueries.Evaluation result =
          metadata.read(txn -> PosixQueries.evaluate(new Tables(txn), poll.request));
      if (!result.news() && poll.deadlineNs - world.nanoTime() > 0) {
        return Optional.of(new Parked(result.next(), poll.deadlineNs, poll.reply));
      }
      poll.reply.complete(result.reply());
    } catch (Refusal refusal) {
      poll.reply.completeExceptionally(refusal.exception());
    } catch (RuntimeException | VirtualMachineError e) { // for example, the store was closed
      poll.reply.completeExceptionally(
          new AshlarException(ErrorCode.RETRY, "The master cannot read its metadata: " + e, e));
    }
    return Optional.empty();
  }

  private void run() {
    while (true) {
      long startNs = world.nanoTime();
      List<Parked> round;
      synchronized (this) {
        round = List.copyOf(parked);
        parked.clear();
      }
      List<Parked> left = round.stream().flatMap(poll -> evaluate(poll).stream()).toList();
      synchronized (this) {
        parked.addAll(left);
        waiting = parked.size();
        if (waiting == 0) {
          return;
        }
      }
      try {
        world.sleep(
            Math.clamp(
                PAUSE_FACTOR * (world.nanoTime() - startNs), MIN_PAUSE_NS, 100 * MIN_PAUSE_NS));
        long nowNs = world.nanoTime();
        var _ =
            changed.await(
                Math.max(
                    0, left.stream().mapToLong(poll -> poll.deadlineNs - nowNs).min().orElse(0)));
      } catch (InterruptedException e) {
        failAll(e);
        return;
      }
    }
  }

  private synchronized void failAll(InterruptedException cause) {
    parked.forEach(poll ->
        poll.reply.completeExceptionally(
            new AshlarException(ErrorCode.RETRY, "This master is stopping", cause)));
    parked.clear();
    waiting = 0;
  }
}
