package dev.ashlar.block.nbd;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.EOFException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The requests of mapped devices that wait for space in a full cluster. The kernel would turn a
 * refusal into an I/O error, which a file system treats as fatal. Thread-safe.
 *
 * <p>The smallest request of each export is retried often, and the others rarely. It is the first
 * to fit, and the most likely to be the journal write that precedes a trim.
 */
public final class SpaceWaiters {
  private static final Logger LOG = LoggerFactory.getLogger(SpaceWaiters.class);

  /**
   * Less than the pause after which a volume renews its allowance, which would drain the reserve.
   */
  private static final Duration POLL = Duration.ofMillis(250);

  /** Every request is retried after this many polls. */
  private static final int MAX_POLLS = 12;

  private static final long LOG_INTERVAL_NS = Duration.ofSeconds(10).toNanos();

  private record Waiter(long bytes, long number) {}

  private static final Comparator<Waiter> SMALLEST_FIRST =
      Comparator.comparingLong(Waiter::bytes).thenComparingLong(Waiter::number);

  private final Map<String, NavigableSet<Waiter>> byExport = new HashMap<>();
  private long lastNumber;
  private long lastLoggedNs = System.nanoTime() - LOG_INTERVAL_NS;

  public synchronized boolean isWaiting(String export) {
    return byExport.containsKey(export);
  }

  /**
   * Repeats a call for as long as the cluster answers that it is full. Only an operator or a trim
   * can end that state, so there is no timeout.
   *
   * @param bytes the size of the request's payload
   * @throws EOFException once {@code cancelled} holds
   */
  <T> T retry(String export, long bytes, BooleanSupplier cancelled, Calls.Call<T, IOException> call)
      throws IOException {
    Waiter waiter = null;
    try {
      while (true) {
        try {
          return call.run();
        } catch (AshlarException e) {
          if (e.code() != ErrorCode.NO_SPACE) {
            throw e;
          }
          waiter = waiter != null ? waiter : add(export, bytes, e);
          awaitTurn(export, waiter, cancelled);
        }
      }
    } finally {
      if (waiter != null) {
        remove(export, waiter);
      }
    }
  }

  private void awaitTurn(String export, Waiter waiter, BooleanSupplier cancelled)
      throws IOException {
    int polls = 0;
    do {
      try {
        Thread.sleep(POLL);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException();
      }
      if (cancelled.getAsBoolean()) {
        throw new EOFException("The connection ended while a request waited for space");
      }
    } while (++polls < MAX_POLLS && !isSmallest(export, waiter));
  }

  private synchronized boolean isSmallest(String export, Waiter waiter) {
    return waitersOf(export).first().equals(waiter);
  }

  private synchronized Waiter add(String export, long bytes, AshlarException refusal) {
    if (!isWaiting(export) && System.nanoTime() - lastLoggedNs >= LOG_INTERVAL_NS) {
      lastLoggedNs = System.nanoTime();
      LOG.warn("Writes to {} wait for space: {}", export, refusal.getMessage());
    }
    Waiter waiter = new Waiter(bytes, ++lastNumber);
    waitersOf(export).add(waiter);
    return waiter;
  }

  private synchronized void remove(String export, Waiter waiter) {
    waitersOf(export).remove(waiter);
    byExport.values().removeIf(Set::isEmpty);
  }

  private NavigableSet<Waiter> waitersOf(String export) {
    return byExport.computeIfAbsent(export, _ -> new TreeSet<>(SMALLEST_FIRST));
  }
}
