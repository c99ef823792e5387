package dev.ashlar.client;

import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeoutException;
import java.util.random.RandomGenerator;

/**
 * The real world with frozen clocks, so that tests do not depend on the machine's speed. A sleep
 * never ends. If {@code patient} is set, a wait for a signal lasts up to a minute, whatever its
 * timeout.
 */
public class StillWorld implements World {
  private final World real = RealWorld.INSTANCE;
  private final long nanoTime = real.nanoTime();
  private final long wallMs = real.wallMs();
  private final boolean patient;

  public StillWorld() {
    this(false);
  }

  public StillWorld(boolean patient) {
    this.patient = patient;
  }

  @Override
  public long nanoTime() {
    return nanoTime;
  }

  @Override
  public long wallMs() {
    return wallMs;
  }

  @Override
  public RandomGenerator random() {
    return real.random();
  }

  @Override
  public RandomGenerator secure() {
    return real.secure();
  }

  @Override
  public void sleep(long ns) throws InterruptedException {
    Signal never = real.signal();
    while (!never.await(Long.MAX_VALUE)) {}
  }

  @Override
  public <T> T await(CompletableFuture<T> future, long timeoutNs)
      throws InterruptedException, ExecutionException, TimeoutException {
    return real.await(future, timeoutNs);
  }

  @Override
  public Signal signal() {
    Signal signal = real.signal();
    return patient ? new PatientSignal(signal) : signal;
  }

  private record PatientSignal(Signal signal) implements Signal {
    private static final long LONG_NS = 60_000_000_000L;

    @Override
    public void raise() {
      signal.raise();
    }

    @Override
    public boolean await(long ns) throws InterruptedException {
      return signal.await(LONG_NS);
    }
  }

  @Override
  public Running start(String name, Runnable task) {
    return real.start(name, task);
  }

  @Override
  public void startLight(String name, Runnable task) {
    real.startLight(name, task);
  }

  @Override
  public ExecutorService pool(String name, int threads, int waiting) {
    return real.pool(name, threads, waiting);
  }
}
