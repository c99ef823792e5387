package dev.ashlar.master.server;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Follows the operator's actions that copy a whole store. Whenever one has advanced, its request
 * fails with IN_PROGRESS. The client then renews its deadline and repeats the request, which joins
 * the running action. A stalled action answers nothing, so its client times out. Thread-safe.
 */
final class LongActions {
  private static final Duration REPORT_INTERVAL = Duration.ofSeconds(2);

  /** How long an outcome waits for a client that is between two requests. */
  private static final Duration OUTCOME_LIFETIME = Duration.ofSeconds(10);

  private final World world;
  private final RpcSender toMasters;
  private final Map<AdminRequest, Action> actions = new HashMap<>();

  private static final class Action {
    final CompletableFuture<Message> outcome;

    /** The reply to the waiting requests; null if none waits. */
    @Nullable CompletableFuture<Message> reply;

    Action(CompletableFuture<Message> outcome) {
      this.outcome = outcome;
    }
  }

  LongActions(World world, RpcSender toMasters) {
    this.world = world;
    this.toMasters = toMasters;
  }

  static boolean handles(AdminRequest request) {
    return request instanceof AdminRequest.WriteSnapshot
        || request instanceof AdminRequest.AddMaster
        || request instanceof AdminRequest.ReplaceMaster;
  }

  /**
   * Returns the reply to a request.
   *
   * @param start starts the action without blocking, unless an equal request has done so
   * @param local this master's meter
   */
  synchronized CompletableFuture<Message> follow(
      AdminRequest request, Supplier<CompletableFuture<Message>> start, ProgressMeter local) {
    Action action = actions.get(request);
    if (action == null) {
      Action started = new Action(start.get());
      actions.put(request, started);
      world.startLight("long-action", () -> watch(request, started, local));
      action = started;
    }
    if (action.reply == null) {
      if (action.outcome.isDone()) {
        actions.remove(request);
        return action.outcome;
      }
      action.reply = new CompletableFuture<>();
    }
    return action.reply;
  }

  private void watch(AdminRequest request, Action action, ProgressMeter local) {
    try {
      String reported = null;
      while (!awaitEnd(action)) {
        String progress = progress(request, local);
        if (reported == null) {
          reported = progress; // it may be left from a stalled attempt
        } else if (!progress.isEmpty() && !progress.equals(reported)) {
          CompletableFuture<Message> reply = takeReply(action);
          if (reply != null) {
            reported = progress;
            reply.completeExceptionally(
                new AshlarException(ErrorCode.RETRY, progress, ErrorReason.IN_PROGRESS, ""));
          }
        }
      }
      if (!deliver(request, action)) {
        world.sleep(OUTCOME_LIFETIME.toNanos());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      forget(request, action);
    }
  }

  private boolean awaitEnd(Action action) throws InterruptedException {
    try {
      var _ = world.await(action.outcome, REPORT_INTERVAL.toNanos());
      return true;
    } catch (ExecutionException e) {
      return true;
    } catch (TimeoutException e) {
      return false;
    }
  }

  /** The last argument of a change of members is the client address of the new master. */
  private String progress(AdminRequest request, ProgressMeter local) {
    return switch (request) {
      case AdminRequest.AddMaster m ->
          ProgressMeter.ask(world, toMasters, List.of(m.clientAddress()));
      case AdminRequest.ReplaceMaster m ->
          ProgressMeter.ask(world, toMasters, List.of(m.clientAddress()));
      default -> local.describe();
    };
  }

  /** Passes the outcome to the waiting requests. Returns false if there are none. */
  private boolean deliver(AdminRequest request, Action action) {
    CompletableFuture<Message> reply;
    synchronized (this) {
      reply = takeReply(action);
      if (reply == null) {
        return false;
      }
      forget(request, action);
    }
    if (action.outcome.isCompletedExceptionally()) {
      reply.completeExceptionally(action.outcome.exceptionNow());
    } else {
      reply.complete(action.outcome.resultNow());
    }
    return true;
  }

  private synchronized @Nullable CompletableFuture<Message> takeReply(Action action) {
    CompletableFuture<Message> reply = action.reply;
    action.reply = null;
    return reply;
  }

  private synchronized void forget(AdminRequest request, Action action) {
    actions.remove(request, action);
  }
}
