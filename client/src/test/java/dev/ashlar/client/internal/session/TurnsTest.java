package dev.ashlar.client.internal.session;

import static dev.ashlar.protocol.internal.concurrent.Turns.MAX_RUNNING;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.FakeCluster;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Turns;
import dev.ashlar.protocol.internal.errors.Calls;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class TurnsTest {
  private final CompletableFuture<String> answer = new CompletableFuture<>();
  private final AtomicInteger started = new AtomicInteger();
  private volatile Optional<String> outage = Optional.empty();
  private final Turns turns = new Turns(MAX_RUNNING, () -> outage);

  /** Starts an operation that consists of another, and returns once it waits for something. */
  private Future<String> start() {
    FutureTask<String> operation =
        new FutureTask<>(() ->
            turns.inTurn(
                Calls.Call::run,
                () ->
                    turns.inTurn(
                        Calls.Call::run,
                        () -> {
                          started.incrementAndGet();
                          return answer.join();
                        })));
    Thread thread = Thread.startVirtualThread(operation);
    FakeCluster.await("the operation to wait", () -> thread.getState() == Thread.State.WAITING);
    return operation;
  }

  private void takeAllTurns() {
    for (int i = 0; i < MAX_RUNNING; i++) {
      var _ = start();
    }
    FakeCluster.await("all to start", () -> started.get() == MAX_RUNNING);
  }

  @Test
  void operationBeyondTheLimitWaitsItsTurn() throws Exception {
    takeAllTurns();
    Future<String> last = start();
    assertEquals(MAX_RUNNING, started.get());
    answer.complete("done");
    assertEquals("done", last.get());
  }

  @Test
  void outageFailsOnlyTheOperationsThatHaveWaited() throws Exception {
    outage = Optional.of("no leader");
    takeAllTurns();
    Future<String> last = start();
    answer.complete("done");
    Throwable failure = assertThrows(ExecutionException.class, last::get).getCause();
    assertEquals(ErrorCode.UNAVAILABLE, assertInstanceOf(AshlarException.class, failure).code());
  }
}
