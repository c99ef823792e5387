package dev.ashlar.master.leader.lease;

import dev.ashlar.master.leader.liveness.Timing;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.LogCommand;
import dev.ashlar.master.state.SessionQueries;
import dev.ashlar.master.state.SessionQueries.Lease;
import dev.ashlar.master.state.SessionQueries.Session;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks client liveness on the leader. It renews leases and pins, proposes to close expired
 * leases, and proposes to expire idle sessions.
 *
 * <p>This is soft state. A new leader grants every open lease a full term, so a failover never
 * expires one. Thread-safe, but only the duty thread may call {@link #run}.
 */
public final class LeaseMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(LeaseMonitor.class);
  private static final long MAX_PIN_AGE_MS = TimeUnit.DAYS.toMillis(10_000);
  private static final long SESSION_CHECK_NS = 60_000_000_000L;
  private static final int SESSIONS_PER_CHECK = 10_000;
  private static final int MAX_SESSIONS_PER_COMMAND = 256;

  /** Closing one lease can release a thousand chunks, during which no other command is applied. */
  private static final int MAX_LEASES_PER_COMMAND = 20;

  /** The longest assumed delay of a client's message; clients retry for a minute. */
  private static final long MAX_MESSAGE_DELAY_NS = 120_000_000_000L;

  private final Metadata metadata;
  private final LongSupplier clock;
  private final LongSupplier wallNs;
  private final long termNs;
  private final long sessionNs;
  private final long beganNs;
  private final Map<Long, Long> leases = new HashMap<>();
  private final LogClock logClock;
  private final ReadPins pins;
  private final Map<Long, Long> clients = new HashMap<>();
  private long leasesReadNs;
  private long sessionsCheckedNs;
  private long sessionCursor;

  public LeaseMonitor(Metadata metadata, Timing timing, LongSupplier clock, LongSupplier wallNs) {
    this.metadata = metadata;
    this.clock = clock;
    this.wallNs = wallNs;
    termNs = timing.leaseTimeout().toNanos();
    sessionNs = timing.sessionTimeout().toNanos();
    logClock = new LogClock(termNs, clock, wallNs);
    pins = new ReadPins(termNs, clock);
    beganNs = clock.getAsLong();
    leasesReadNs = beganNs - termNs;
    sessionsCheckedNs = beganNs;
  }

  /**
   * Renews a client's leases and inode pins. The epochs must be open and belong to the client.
   *
   * @param agesMs how long ago the client began to use each inode; older clients omit it
   */
  public synchronized void renew(long client, long[] epochs, long[] inodes, long[] agesMs) {
    long until = clock.getAsLong() + termNs;
    clients.put(client, clock.getAsLong());
    for (long epoch : epochs) {
      leases.put(epoch, until);
    }
    for (int i = 0; i < inodes.length; i++) {
      long ageMs = i < agesMs.length ? agesMs[i] : MAX_PIN_AGE_MS;
      long agoNs =
          MAX_MESSAGE_DELAY_NS
              + TimeUnit.MILLISECONDS.toNanos(Math.clamp(ageMs, 0, MAX_PIN_AGE_MS));
      pins.pinBlocks(inodes[i], logClock.before(agoNs));
    }
  }

  /** Pins a file whose layout a client is about to read. */
  public synchronized void pinForRead(long client, long inode) {
    clients.put(client, clock.getAsLong());
    pins.pinBlocks(inode, logClock.before(0));
  }

  /**
   * Renews before the read barrier, so that a stalled log expires nothing. Ownership cannot be
   * checked yet, so only leases that are already tracked are extended. Pins are renewed too.
   */
  public synchronized void renewKnown(long client, long[] epochs, long[] inodes, long[] agesMs) {
    long until = clock.getAsLong() + termNs;
    for (long epoch : epochs) {
      leases.computeIfPresent(epoch, (e, old) -> until);
    }
    renew(client, new long[0], inodes, agesMs);
  }

  /**
   * Whether a reader still needs blocks that a file has released.
   *
   * @param releasedNs the log time of the release
   */
  public synchronized boolean pinned(long inode, long releasedNs) {
    return pins.keepsBlocks(inode, releasedNs);
  }

  public ReadPins pins() {
    return pins;
  }

  /**
   * Extends all deadlines after this process was paused and could not receive renewals. No deadline
   * moves beyond one full term from now.
   */
  public synchronized void paused(long ns) {
    long latest = clock.getAsLong() + termNs;
    leases.replaceAll((epoch, until) -> Math.min(until + ns, latest));
    pins.paused(ns);
  }

  public void run() {
    long now = clock.getAsLong();
    if (now - leasesReadNs >= termNs / 4) {
      leasesReadNs = now;
      trackOpenLeases(metadata.read(txn -> new SessionQueries(txn).leases()), now);
    }
    long[] expired = expired(now);
    if (expired.length > 0) {
      LOG.info("Closing {} leases that were not renewed", expired.length);
      var _ = metadata.propose(new LogCommand.CloseLeases(expired));
    }
    if (now - sessionsCheckedNs >= SESSION_CHECK_NS) {
      sessionsCheckedNs = now;
      expireSessions(now);
    }
  }

  /** Grants a full term to leases that are new to this leader, and forgets closed ones. */
  private synchronized void trackOpenLeases(List<Lease> open, long now) {
    Map<Long, Long> before = new HashMap<>(leases);
    leases.clear();
    for (Lease l : open) {
      leases.put(l.epoch(), before.getOrDefault(l.epoch(), now + termNs));
    }
    pins.expire();
  }

  private synchronized long[] expired(long now) {
    long[] epochs =
        leases.entrySet().stream()
            .filter(e -> now - e.getValue() >= 0)
            .limit(MAX_LEASES_PER_COMMAND)
            .mapToLong(Map.Entry::getKey)
            .toArray();
    for (long e : epochs) {
      leases.put(e, now + termNs); // propose again after a term if this proposal is lost
    }
    return epochs;
  }

  private void expireSessions(long now) {
    if (now - beganNs < Math.min(sessionNs, 10 * termNs)) {
      return; // read-only clients may not have contacted this leader yet
    }
    List<Long> idle = new ArrayList<>();
    long before = wallNs.getAsLong() - sessionNs;
    List<Session> page =
        metadata.read(txn -> new SessionQueries(txn).sessions(sessionCursor, SESSIONS_PER_CHECK));
    sessionCursor = page.size() < SESSIONS_PER_CHECK ? 0 : page.getLast().client();
    for (Session s : page) {
      if (s.row().seenNs() < before && !activeSince(s.client(), now - sessionNs)) {
        idle.add(s.client());
      }
    }
    synchronized (this) {
      clients.values().removeIf(heard -> now - heard > sessionNs);
    }
    if (!idle.isEmpty()) {
      LOG.info("Expiring {} idle client sessions", idle.size());
    }
    CompletableFuture<?> previous = CompletableFuture.completedFuture(null);
    for (int from = 0; from < idle.size(); from += MAX_SESSIONS_PER_COMMAND) {
      long[] batch =
          idle.stream().skip(from).limit(MAX_SESSIONS_PER_COMMAND).mapToLong(c -> c).toArray();
      previous = previous.thenCompose(_ -> metadata.propose(new LogCommand.ExpireSessions(batch)));
    }
  }

  private synchronized boolean activeSince(long client, long sinceNs) {
    Long heard = clients.get(client);
    return heard != null && heard - sinceNs > 0;
  }
}
