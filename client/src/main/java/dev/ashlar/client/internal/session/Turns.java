package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.Calls;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;

/**
 * Limits how many operations on the paths of one file system run at once. The others wait in order,
 * before their deadlines start. Open files need no turn, so a burst finishes its files as fast as
 * it opens them.
 */
public final class Turns {
  static final int MAX_RUNNING = 128;

  private static final ScopedValue<Boolean> HAS_TURN = ScopedValue.newInstance();

  /** Runs an operation that has its turn, perhaps on another thread. */
  public interface Runner {
    <T> T run(Calls.Call<T, IOException> call) throws IOException;
  }

  private final Runner runner;
  private final Semaphore turns = new Semaphore(MAX_RUNNING, true);
  private final Supplier<Optional<String>> outage;

  /**
   * @param outage why the masters have not answered for a whole deadline, if so
   */
  public Turns(Runner runner, Supplier<Optional<String>> outage) {
    this.runner = runner;
    this.outage = outage;
  }

  public <T> T inTurn(Calls.Call<T, IOException> call) throws IOException {
    if (HAS_TURN.isBound()) {
      return call.run();
    }
    boolean waits = turns.availablePermits() == 0 || turns.hasQueuedThreads();
    turns.acquireUninterruptibly();
    try {
      // Otherwise the waiting operations would reach their deadlines one after another.
      Optional<String> reason = waits ? outage.get() : Optional.empty();
      if (reason.isPresent()) {
        throw new AshlarException(
            ErrorCode.UNAVAILABLE, "No master answers, so nothing was sent: " + reason.get());
      }
      return runner.run(() -> ScopedValue.where(HAS_TURN, true).call(call::run));
    } finally {
      turns.release();
    }
  }
}
