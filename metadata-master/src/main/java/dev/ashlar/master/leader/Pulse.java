package dev.ashlar.master.leader;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Tells for how long this process did not run at all, be it stopped, frozen or starved: meanwhile
 * it could hear nobody. A thread with work of its own cannot tell that from a long piece of work.
 * Thread-safe.
 */
public final class Pulse {
  /** How often {@link #beat} is to be called. */
  static final long BEAT_NS = TimeUnit.MILLISECONDS.toNanos(500);

  private static final long STALL_NS = TimeUnit.SECONDS.toNanos(2);

  private final LongSupplier clock;
  private long beatNs;
  private long stoodNs;

  /**
   * @param clock monotonic, ns
   */
  public Pulse(LongSupplier clock) {
    this.clock = clock;
    beatNs = clock.getAsLong();
  }

  /** This process runs. */
  synchronized void beat() {
    long now = clock.getAsLong();
    if (now - beatNs > STALL_NS) {
      stoodNs += now - beatNs;
    }
    beatNs = now;
  }

  /** For how long it stood still since the last call, ns. */
  synchronized long stoodStill() {
    beat(); // perhaps this is the first thread to run again
    long stood = stoodNs;
    stoodNs = 0;
    return stood;
  }
}
