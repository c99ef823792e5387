package dev.ashlar.protocol.internal.concurrent;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;

/**
 * A fair semaphore that limits how many operations of one kind run at once. An operation's deadline
 * starts only when it gets its turn. The wait is bounded, because each running operation has a
 * deadline. Thread-safe.
 */
public final class Turns {
  public static final int MAX_RUNNING = 128;

  /** Runs an operation that has its turn, perhaps on another thread. */
  public interface Runner {
    <T> T run(Calls.Call<T, IOException> call) throws IOException;
  }

  public interface Turn extends AutoCloseable {
    @Override
    void close();
  }

  private final ScopedValue<Boolean> hasTurn = ScopedValue.newInstance();
  private final Semaphore turns;
  private final Supplier<Optional<String>> outage;

  /**
   * @param outage why the masters have not answered for a whole deadline, if so
   */
  public Turns(int limit, Supplier<Optional<String>> outage) {
    this.turns = new Semaphore(limit, true);
    this.outage = outage;
  }

  /** Runs an operation in its turn, which it shares with the operations that it consists of. */
  public <T> T inTurn(Runner runner, Calls.Call<T, IOException> call) throws IOException {
    if (hasTurn.isBound()) {
      return call.run();
    }
    try (Turn _ = take()) {
      return runner.run(() -> ScopedValue.where(hasTurn, true).call(call::run));
    }
  }

  public Turn take() throws AshlarException {
    boolean waits = turns.availablePermits() == 0 || turns.hasQueuedThreads();
    turns.acquireUninterruptibly();
    // Otherwise the waiting operations would reach their deadlines one after another.
    Optional<String> reason = waits ? outage.get() : Optional.empty();
    if (reason.isPresent()) {
      turns.release();
      throw new AshlarException(
          ErrorCode.UNAVAILABLE, "No master answers, so nothing was sent: " + reason.get());
    }
    return turns::release;
  }
}
