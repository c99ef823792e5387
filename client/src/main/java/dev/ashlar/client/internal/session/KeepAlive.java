package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.ExtentRequest.Pin;
import dev.ashlar.protocol.message.MasterReply;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renews this client's leases and pins every few seconds. Thread-safe; runs one thread while it
 * holds any.
 */
public final class KeepAlive implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(KeepAlive.class);

  private final World world;
  private final MasterClient masters;
  private final Duration interval;
  private final ServerHealth readHealth;
  private final WorkerThread worker;
  private final Set<Long> leases = new HashSet<>();
  private final Set<Long> lost = new HashSet<>();

  /** By epoch: when the last successful renewal was sent. */
  private final Map<Long, Long> renewedNs = new HashMap<>();

  /** The number of readers with each pin. */
  private final Map<Pin, Integer> pins = new LinkedHashMap<>();

  /** By client lease: what to do when the masters report it as lapsed. */
  private final Map<Long, Runnable> onLapse = new HashMap<>();

  private @Nullable Long allRenewedNs;
  private boolean renewing;

  public KeepAlive(World world, MasterClient masters, Duration interval, ServerHealth readHealth) {
    this.readHealth = readHealth;
    this.world = world;
    this.worker = new WorkerThread(world, "ashlar-client-keepalive");
    this.masters = masters;
    this.interval = interval;
  }

  synchronized void holdLease(long epoch) {
    start(); // first: if no thread can be started, the caller will never drop the lease
    leases.add(epoch);
  }

  synchronized void onLapse(long epoch, Runnable action) {
    onLapse.put(epoch, action);
  }

  synchronized void dropLease(long epoch) {
    onLapse.remove(epoch);
    leases.remove(epoch);
    lost.remove(epoch);
    renewedNs.remove(epoch);
  }

  /** Whether the masters reported the lease as closed. */
  synchronized boolean isLost(long epoch) {
    return lost.contains(epoch);
  }

  /** Whether the lease was renewed on schedule. */
  synchronized boolean isFresh(long epoch) {
    return isRecent(renewedNs.get(epoch));
  }

  /** When the last successful renewal of a lease was sent; null if there was none. */
  synchronized @Nullable Long renewedNs(long epoch) {
    return renewedNs.get(epoch);
  }

  private boolean isRecent(@Nullable Long timeNs) {
    return timeNs != null && world.nanoTime() - timeNs < interval.toNanos() * 4 / 3;
  }

  /** After a pause it renews all leases, because the masters end those that a live client omits. */
  void renewLease(long epoch) throws AshlarException {
    long[] epochs;
    synchronized (this) {
      epochs =
          isRecent(allRenewedNs)
              ? new long[] {epoch}
              : leases.stream().mapToLong(Long::longValue).toArray();
    }
    renew(epochs, List.of());
  }

  public synchronized void pin(Pin pin) {
    start();
    pins.merge(pin, 1, Integer::sum);
  }

  public synchronized void unpin(Pin pin) {
    pins.computeIfPresent(pin, (_, readers) -> readers == 1 ? null : readers - 1);
  }

  private void start() {
    if (!renewing && !worker.isStopped()) {
      worker.start(this::run);
      renewing = true;
    }
  }

  private void run() {
    boolean holding = true;
    while (holding) {
      try {
        holding = worker.pause(interval.toNanos()) && renewAll();
      } catch (InterruptedException e) {
        synchronized (this) {
          renewing = false;
        }
        return;
      } catch (OutOfMemoryError e) {
        // Retry in the next period. Logging would need memory too.
      }
    }
  }

  /** Returns false if there is nothing to renew, which ends the thread. */
  private boolean renewAll() {
    long[] epochs;
    List<Pin> held;
    synchronized (this) {
      if (leases.isEmpty() && pins.isEmpty()) {
        renewing = false;
        return false;
      }
      epochs = leases.stream().mapToLong(Long::longValue).toArray();
      held = List.copyOf(pins.keySet());
    }
    try {
      renew(epochs, held);
    } catch (AshlarException e) {
      if (!Thread.currentThread().isInterrupted()) { // otherwise the client is closing
        LOG.warn("Leases and pins could not be renewed: {}", e.getMessage());
      }
    }
    return true;
  }

  private void renew(long[] epochs, List<Pin> held) throws AshlarException {
    long sentNs = world.nanoTime();
    MasterReply.Alive alive =
        masters.query(
            new ExtentRequest.Renew(masters.clientId(), epochs, held), MasterReply.Alive.class);
    readHealth.setAiling(alive.ailing());
    List<Runnable> resumptions;
    synchronized (this) {
      Arrays.stream(alive.lost()).filter(leases::contains).forEach(lost::add);
      resumptions =
          Arrays.stream(alive.lapsed()).mapToObj(onLapse::get).filter(Objects::nonNull).toList();
      if (resumptions.isEmpty()) { // otherwise another client can still take any of them
        Arrays.stream(epochs)
            .filter(leases::contains)
            .forEach(epoch -> renewedNs.put(epoch, sentNs));
        if (epochs.length >= leases.size()) {
          allRenewedNs = sentNs;
        }
      }
    }
    resumptions.forEach(Runnable::run);
  }

  @Override
  public void close() {
    synchronized (this) {
      worker.interrupt();
    }
    var _ = worker.join(Duration.ofSeconds(10));
  }
}
