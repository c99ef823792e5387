package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the masters every few seconds which leases and pins this client still holds. Thread-safe;
 * has one thread while it holds any.
 */
public final class KeepAlive implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(KeepAlive.class);

  private final World world;
  private final MasterClient masters;
  private final Duration interval;
  private final ReentrantLock lock = new ReentrantLock();
  private final World.Signal changed;
  private final Set<Long> leases = new HashSet<>();
  private final Set<Long> lost = new HashSet<>();

  /** By inode: when its readers were opened. */
  private final Map<Long, List<Long>> pins = new HashMap<>();

  private World.@Nullable Running thread;
  private boolean closed;

  public KeepAlive(World world, MasterClient masters, Duration interval) {
    this.world = world;
    this.changed = world.signal();
    this.masters = masters;
    this.interval = interval;
  }

  public void holdLease(long epoch) {
    lock.lock();
    try {
      start(); // first: there may be no memory for a thread, and then nobody would drop the lease
      leases.add(epoch);
    } finally {
      lock.unlock();
    }
  }

  public void dropLease(long epoch) {
    lock.lock();
    try {
      leases.remove(epoch);
      lost.remove(epoch);
    } finally {
      lock.unlock();
    }
  }

  /** Whether the masters said that the lease is closed. */
  public boolean isLost(long epoch) {
    lock.lock();
    try {
      return lost.contains(epoch);
    } finally {
      lock.unlock();
    }
  }

  /** A reader of a file is opened. Answers what {@link #unpin} wants to know, its moment. */
  public long pin(long inode) {
    return pin(inode, world.nanoTime());
  }

  /** The same for what was asked for at this moment, when the inode was not known yet. */
  public long pin(long inode, long moment) {
    lock.lock();
    try {
      start();
      List<Long> moments = new ArrayList<>(pins.getOrDefault(inode, List.of()));
      moments.add(moment); // before it is known: memory may run out in the middle
      pins.put(inode, moments);
      return moment;
    } finally {
      lock.unlock();
    }
  }

  public void unpin(long inode, long moment) {
    lock.lock();
    try {
      pins.computeIfPresent(
          inode,
          (i, moments) -> {
            moments.remove((Long) moment);
            return moments.isEmpty() ? null : moments;
          });
    } finally {
      lock.unlock();
    }
  }

  private void start() {
    if (thread == null && !closed) {
      thread = world.start("ashlar-client-keepalive", this::run);
    }
  }

  private void run() {
    boolean holding = true;
    while (holding) {
      try {
        var _ = changed.await(interval.toNanos());
        holding = renew();
      } catch (InterruptedException e) {
        ended();
        return;
      } catch (OutOfMemoryError e) {
        // There may be some again before anything runs out. Saying so would need some, too.
      }
    }
  }

  private void ended() {
    lock.lock();
    try {
      thread = null;
    } finally {
      lock.unlock();
    }
  }

  /** Returns false if there is nothing to renew: then this thread is over. */
  private boolean renew() {
    long[] epochs;
    long[] inodes;
    long[] agesMs;
    lock.lock();
    try {
      if (closed || (leases.isEmpty() && pins.isEmpty())) {
        thread = null;
        return false;
      }
      epochs = leases.stream().mapToLong(Long::longValue).toArray();
      inodes = pins.keySet().stream().mapToLong(Long::longValue).toArray();
      long now = world.nanoTime();
      agesMs =
          Arrays.stream(inodes)
              .map(i ->
                  TimeUnit.NANOSECONDS.toMillis(
                      now - Objects.requireNonNull(pins.get(i)).getFirst()))
              .toArray();
    } finally {
      lock.unlock();
    }
    renew(epochs, inodes, agesMs);
    return true;
  }

  private void renew(long[] epochs, long[] inodes, long[] agesMs) {
    try {
      MasterReply.Alive alive =
          masters.query(
              new MasterRequest.KeepAlive(masters.clientId(), epochs, inodes, agesMs),
              MasterReply.Alive.class);
      lock.lock();
      try {
        for (long epoch : alive.lost()) {
          if (leases.contains(epoch)) {
            lost.add(epoch);
          }
        }
      } finally {
        lock.unlock();
      }
    } catch (AshlarException e) {
      if (!Thread.currentThread().isInterrupted()) { // else it is being closed
        LOG.warn("Leases and pins could not be renewed: {}", e.getMessage());
      }
    }
  }

  @Override
  public void close() {
    World.Running running;
    lock.lock();
    try {
      closed = true;
      changed.raise();
      running = thread;
    } finally {
      lock.unlock();
    }
    if (running != null) {
      running.interrupt();
      var _ = running.join(TimeUnit.SECONDS.toMillis(10));
    }
  }
}
