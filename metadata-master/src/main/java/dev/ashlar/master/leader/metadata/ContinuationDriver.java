package dev.ashlar.master.leader.metadata;

import dev.ashlar.master.state.Continuations;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Message;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/**
 * Proposes the steps of commands too large for one log entry ({@link Continuations}). Each has at
 * most one step in the log, so other commands wait for only one step. Thread-safe; never blocks.
 */
public final class ContinuationDriver {
  /** After this wait the client is told to retry, well before its request times out. */
  private static final long CLIENT_WAIT_NS = 1_000_000_000L;

  private static final long LEADER_WAIT_NS = 15_000_000_000L;

  /** The most commands that are driven without a waiting request. */
  private static final int MAX_UNATTENDED = 8;

  private final StoreReader store;
  private final World world;
  private final Function<LogCommand, CompletableFuture<Message>> append;
  private final Map<Continuation.Owner, CompletableFuture<Message>> steps =
      new ConcurrentHashMap<>();
  private final Set<Continuation.Owner> unattended = ConcurrentHashMap.newKeySet();

  /**
   * @param append proposes one log entry
   */
  ContinuationDriver(
      StoreReader store, World world, Function<LogCommand, CompletableFuture<Message>> append) {
    this.store = store;
    this.world = world;
    this.append = append;
  }

  /**
   * Completes with the reply of an unfinished command, or with {@link Continuations#UNFINISHED}
   * again.
   */
  CompletableFuture<Message> follow(Continuation.Owner owner) {
    return follow(owner, owner.client() == 0 ? LEADER_WAIT_NS : CLIENT_WAIT_NS);
  }

  /** Continues cleanups, and commands whose client or leader is gone. On the duty thread. */
  public void run() {
    for (Continuation.Owner owner : store.read(t -> Continuations.owners(t, MAX_UNATTENDED))) {
      if (unattended.add(owner)) {
        var _ = follow(owner, LEADER_WAIT_NS).whenComplete((_, _) -> unattended.remove(owner));
      }
    }
  }

  private CompletableFuture<Message> follow(Continuation.Owner owner, long waitNs) {
    return stepUntil(owner, world.nanoTime() + waitNs);
  }

  private CompletableFuture<Message> stepUntil(Continuation.Owner owner, long deadlineNs) {
    return step(owner)
        .thenCompose(reply ->
            reply.equals(Continuations.UNFINISHED) && deadlineNs - world.nanoTime() > 0
                ? stepUntil(owner, deadlineNs)
                : CompletableFuture.completedFuture(reply));
  }

  /** Joins the step that is under way, or proposes the next. */
  private CompletableFuture<Message> step(Continuation.Owner owner) {
    CompletableFuture<Message> created = new CompletableFuture<>();
    CompletableFuture<Message> running = steps.putIfAbsent(owner, created);
    if (running != null) {
      return running;
    }
    var _ =
        append
            .apply(new ContentLogCommand.Continue(owner))
            .whenComplete((reply, failure) -> {
              steps.remove(owner);
              if (failure != null) {
                created.completeExceptionally(failure);
              } else {
                created.complete(reply);
              }
            });
    return created;
  }
}
