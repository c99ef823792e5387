package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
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
  private static final int MAX_ATTEMPTS = 4;

  /** A recovery skips twice as many epochs, and nothing else comes near. */
  private static final long RECOVERY_GAP = 1L << 35;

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
  private final Duration grace;
  private final List<LongConsumer> revocationListeners = new CopyOnWriteArrayList<>();
  private final List<LongConsumer> lossListeners = new ArrayList<>();
  private final Semaphore pollSlots = new Semaphore(MAX_PARKED_POLLS);
  private final List<LongConsumer> recoveryListeners = new CopyOnWriteArrayList<>();

  /** The last lease that was granted. Guarded by {@link #opening}. */
  private long lastGranted;

  private long epoch;
  private CompletableFuture<Boolean> resuming = CompletableFuture.completedFuture(true);
  private volatile boolean closed;

  /**
   * @param grace see {@link PosixCommand.OpenClientLeaseWithGrace}; zero for none
   */
  public ClientLease(ClientServices services, Duration grace) {
    this.grace = grace;
    this.services = services;
    this.opening = new Mutex(services.world());
  }

  /** The listener runs under this object's monitor, before anybody gets the next lease. */
  public synchronized void onLoss(LongConsumer listener) {
    lossListeners.add(listener);
  }

  /**
   * The listener gets each inode whose locks or delegation were revoked, before any call succeeds
   * again.
   */
  public void onRevocation(LongConsumer listener) {
    revocationListeners.add(listener);
  }

  /**
   * The listener learns that the cluster has gone back to older metadata, before anybody gets a
   * lease on it. It receives an epoch that separates the earlier leases from the later ones.
   */
  public void onRecovery(LongConsumer listener) {
    recoveryListeners.add(listener);
  }

  /** Replaces a lost lease at once, which tells the listeners if a recovery has ended it. */
  public void detectRecovery() throws AshlarException {
    if (current() == 0) {
      Calls.attempt(
          () -> {
            var _ = acquire();
          },
          ErrorCode.PERMISSION); // a read-only cluster grants no lease
    }
  }

  /** Returns once this client knows of every loss and revocation that is over a few seconds old. */
  public void confirm() throws AshlarException {
    long lease = current();
    if (lease != 0 && !services.keepAlive().isFresh(lease)) {
      services.keepAlive().renewLease(lease);
      awaitResumption();
      var _ = current();
    }
  }

  /** When the last successful renewal of the present lease was sent, if there was one. */
  public OptionalLong renewedNs() {
    Long timeNs = services.keepAlive().renewedNs(current());
    return timeNs == null ? OptionalLong.empty() : OptionalLong.of(timeNs);
  }

  private synchronized void startResumption(long lease) {
    if (resuming.isDone()) {
      resuming = Detached.start(services.world(), "ashlar-client-resume", () -> resume(lease));
    }
  }

  private void resume(long lease) {
    try {
      long[] revoked;
      do {
        revoked =
            services
                .masters()
                .submitUntilDecided(
                    new PosixCommand.ResumeClientLease(lease), PosixReply.Resumed.class)
                .revoked();
        Arrays.stream(revoked)
            .forEach(inode -> revocationListeners.forEach(listener -> listener.accept(inode)));
      } while (revoked.length > 0);
    } catch (AshlarException e) {
      LOG.debug("Client lease {} cannot be resumed: {}", lease, e.getMessage());
      lost(lease);
    }
  }

  private void awaitResumption() throws AshlarException {
    CompletableFuture<Boolean> running;
    synchronized (this) {
      running = resuming;
    }
    var _ =
        Detached.await(
            services.world(),
            running,
            services.config().masterDeadline(),
            "Resuming the client's lease");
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

  /** Runs a call, and again if the lease turns out to have lapsed or ended. */
  public <T> T call(Call<T> call) throws AshlarException {
    boolean replaced = false;
    for (int attempt = 1; ; attempt++) {
      long lease = acquire();
      T result;
      try {
        result = call.run(lease);
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.STALE_EPOCH && attempt < MAX_ATTEMPTS) {
          startResumption(lease);
          awaitResumption();
          continue;
        }
        if (e.code() != ErrorCode.LEASE_LOST && e.code() != ErrorCode.SESSION_EXPIRED) {
          throw e;
        }
        lost(lease);
        if (replaced) {
          throw e;
        }
        replaced = true;
        continue;
      }
      awaitResumption(); // its reply may be behind this call's
      return result;
    }
  }

  private long acquire() throws AshlarException {
    long lease = current();
    if (lease != 0) {
      return lease;
    }
    checkOpen();
    try (var _ = opening.lock(services.config().masterDeadline())) {
      lease = current();
      if (lease != 0) {
        return lease;
      }
      long granted = services.masters().submit(openCommand(), PosixReply.Granted.class).token();
      if (lastGranted != 0 && granted - lastGranted >= RECOVERY_GAP) {
        recoveryListeners.forEach(listener -> listener.accept(granted));
      }
      lastGranted = granted;
      return adopt(granted);
    }
  }

  private Command openCommand() throws AshlarException {
    return grace.toSeconds() > 0
        ? new PosixCommand.OpenClientLeaseWithGrace((int) grace.toSeconds())
        : new PosixCommand.OpenClientLease();
  }

  private synchronized long adopt(long granted) throws AshlarException {
    checkOpen();
    services.keepAlive().holdLease(granted);
    services.keepAlive().onLapse(granted, () -> startResumption(granted));
    epoch = granted;
    return granted;
  }

  /** Sends one long poll, which waits for at most {@code waitNs} and at most about a second. */
  public <T extends MasterReply> T poll(
      long waitNs, IntFunction<PosixRequest> request, Class<T> reply) throws AshlarException {
    long maxMs = Math.min(MAX_POLL_MS, services.config().masterTry().toMillis() / 2);
    return poll(waitNs, maxMs, request, reply);
  }

  /** The same with another limit, which the timeout of the request must allow. */
  public <T extends MasterReply> T poll(
      long waitNs, long maxMs, IntFunction<PosixRequest> request, Class<T> reply)
      throws AshlarException {
    checkOpen();
    int waitMs = Math.clamp(Math.ceilDiv(waitNs, 1_000_000), 0, (int) maxMs);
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
    Calls.Action<AshlarException> end =
        () -> services.masters().run(new PosixCommand.CloseClientLease(last));
    CompletableFuture<Boolean> ended = Detached.start(world, "ashlar-client-close", end);
    Failures.tolerate(
        () -> Detached.await(world, ended, CLOSE_WAIT, "Closing"),
        "The client lease is left to expire");
  }
}
