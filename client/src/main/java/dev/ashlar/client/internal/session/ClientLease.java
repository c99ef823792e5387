package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.function.IntFunction;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The lease that owns this client's holds and locks. It is taken on first use and replaced after it
 * was lost. Thread-safe.
 */
public final class ClientLease implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ClientLease.class);
  private static final long MAX_POLL_MS = 1_000;
  private static final Duration CLOSE_WAIT = Duration.ofSeconds(2);

  /** Further polls wait here instead, so that they cannot fill the connection to the leader. */
  private static final int MAX_PARKED_POLLS = 256;

  /** Requests under one client lease. LEASE_LOST must mean that this lease has ended. */
  @FunctionalInterface
  public interface Call<T> {
    T run(long clientLease) throws AshlarException;
  }

  private final ClientServices services;
  private final Mutex opening;
  private final List<LongConsumer> lossListeners = new ArrayList<>();
  private final Semaphore pollSlots = new Semaphore(MAX_PARKED_POLLS);
  private long epoch;
  private volatile boolean closed;

  public ClientLease(ClientServices services) {
    this.services = services;
    this.opening = new Mutex(services.world());
  }

  /** The listener runs under this object's monitor, before anybody gets the next lease. */
  public synchronized void onLoss(LongConsumer listener) {
    lossListeners.add(listener);
  }

  /** The epoch, or 0 if there is no lease. Notices a loss, but sends nothing. */
  public synchronized long current() {
    if (services.keepAlive().isLost(epoch)) {
      lost(epoch);
    }
    return epoch;
  }

  public synchronized void lost(long ended) {
    if (ended != 0 && ended == epoch) {
      epoch = 0;
      services.keepAlive().dropLease(ended);
      lossListeners.forEach(listener -> listener.accept(ended));
    }
  }

  /** Runs a call, and once more under a new lease if the first turns out to have ended. */
  public <T> T call(Call<T> call) throws AshlarException {
    for (int attempt = 1; ; attempt++) {
      long lease = acquire();
      try {
        return call.run(lease);
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.LEASE_LOST && e.code() != ErrorCode.SESSION_EXPIRED) {
          throw e;
        }
        lost(lease);
        if (attempt == 2) {
          throw e;
        }
      }
    }
  }

  private long acquire() throws AshlarException {
    long lease = current();
    if (lease != 0) {
      return lease;
    }
    checkOpen();
    services.level().requireExtents("Writing shared files, locking or watching");
    try (var _ = opening.lock(services.config().masterDeadline())) {
      lease = current();
      return lease != 0
          ? lease
          : adopt(
              services
                  .masters()
                  .submit(new PosixCommand.OpenClientLease(), PosixReply.Granted.class)
                  .token());
    }
  }

  private synchronized long adopt(long granted) throws AshlarException {
    checkOpen();
    services.keepAlive().holdLease(granted);
    epoch = granted;
    return granted;
  }

  /** Sends one long poll, which waits for at most {@code waitNs} and at most about a second. */
  public <T extends MasterReply> T poll(
      long waitNs, IntFunction<PosixRequest> request, Class<T> reply) throws AshlarException {
    checkOpen();
    int waitMs =
        Math.clamp(
            Math.ceilDiv(waitNs, 1_000_000),
            0,
            (int) Math.min(MAX_POLL_MS, services.config().masterTry().toMillis() / 2));
    if (!pollSlots.tryAcquire()) {
      Waits.sleep(services.world(), waitMs);
      return services.masters().query(request.apply(0), reply);
    }
    try {
      return services.masters().query(request.apply(waitMs), reply);
    } finally {
      pollSlots.release();
    }
  }

  public boolean isClosed() {
    return closed || services.masters().isClosed();
  }

  public void checkOpen() throws AshlarException {
    if (isClosed()) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, "This client is closed: connect a new one");
    }
  }

  @Override
  public void close() {
    closed = true;
    long last = current();
    lost(last);
    if (last == 0) {
      return;
    }
    World world = services.world();
    Detached.Job end =
        () ->
            services
                .masters()
                .submit(new PosixCommand.CloseClientLease(last), MasterReply.Done.class);
    try {
      var _ =
          Detached.await(
              world, Detached.start(world, "ashlar-client-close", end), CLOSE_WAIT, "Closing");
    } catch (AshlarException e) {
      LOG.debug("The client lease is left to expire: {}", e.getMessage());
    }
  }
}
