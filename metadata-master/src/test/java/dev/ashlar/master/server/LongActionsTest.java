package dev.ashlar.master.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.Unpooled;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

/** Runs the watcher on the test's thread. Each of its waits runs the next step of a script. */
class LongActionsTest {
  private static final AdminRequest ADD = new AdminRequest.AddMaster("m4", "r:4", "c:4");
  private static final Message DONE = new MasterReply.Text("done");

  private final Deque<Runnable> script = new ArrayDeque<>();
  private final Deque<Runnable> watchers = new ArrayDeque<>();
  private final CompletableFuture<Message> outcome = new CompletableFuture<>();
  private final ProgressMeter joiner = new ProgressMeter("m4", () -> 0);
  private final ProgressMeter.Task transfer = joiner.begin("receiving a snapshot", 9 << 20);
  private int starts;
  private CompletableFuture<Message> reply = new CompletableFuture<>();

  private final World world =
      (World)
          Proxy.newProxyInstance(
              World.class.getClassLoader(),
              new Class<?>[] {World.class},
              (_, method, arguments) -> {
                if (method.getName().equals("startLight")) {
                  return watchers.add((Runnable) arguments[1]);
                }
                if (arguments[0] instanceof CompletableFuture<?> future && future.isDone()) {
                  return future.get();
                }
                script.remove().run();
                if (method.getName().equals("await")) {
                  throw new TimeoutException();
                }
                return true;
              });

  private final LongActions actions =
      new LongActions(
          world,
          (address, _, _, _) -> {
            assertEquals("c:4", address);
            return CompletableFuture.completedFuture(
                new RpcReply(new MasterReply.Text(joiner.describe()), Unpooled.EMPTY_BUFFER));
          });

  private void request() {
    reply =
        actions.follow(
            ADD,
            () -> {
              starts++;
              return outcome;
            },
            ProgressMeter.unobserved());
  }

  private void run(Runnable... steps) {
    script.addAll(List.of(steps));
    request();
    watchers.remove().run();
    assertEquals(0, script.size());
  }

  @Test
  void onlyProgressRenewsTheClientsDeadline() {
    run(
        () -> {},
        () -> transfer.advance(1 << 20),
        () -> {
          AshlarException e = (AshlarException) reply.exceptionNow();
          assertEquals(ErrorCode.RETRY, e.code());
          assertEquals(ErrorReason.IN_PROGRESS, e.reason());
          assertEquals("m4 is receiving a snapshot: 1 of 9 MiB", e.getMessage());
          request();
        },
        () -> {},
        () -> {
          assertFalse(reply.isDone(), "a stalled action answers nothing");
          outcome.complete(DONE);
        });
    assertEquals(DONE, reply.resultNow());
    assertEquals(1, starts);
  }

  @Test
  void outcomeWaitsForAClientThatIsBetweenTwoRequests() {
    run(() -> {}, () -> transfer.advance(1 << 20), () -> outcome.complete(DONE), this::request);
    assertEquals(DONE, reply.resultNow());
    assertEquals(1, starts);
    request();
    assertEquals(2, starts, "a later request is a new action");
  }
}
