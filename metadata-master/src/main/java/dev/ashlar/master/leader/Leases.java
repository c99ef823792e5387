package dev.ashlar.master.leader;

import dev.ashlar.master.state.LogCommand;
import dev.ashlar.master.state.Queries;
import dev.ashlar.master.state.Queries.Lease;
import dev.ashlar.master.state.Queries.Session;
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
 * Which clients are alive: renews their leases and pins, proposes to close leases that were not
 * renewed, and to forget clients that were idle for long. Soft state; a lease that this leader has
 * not met before gets a full term, so a failover never costs anybody a lease. Thread-safe; {@link
 * #run} belongs to the duty thread.
 */
public final class Leases {
  private static final Logger LOG = LoggerFactory.getLogger(Leases.class);
  private static final long AGES_MS = TimeUnit.DAYS.toMillis(10_000);
  private static final long SESSION_CHECK_NS = 60_000_000_000L;
  private static final int SESSIONS_PER_CHECK = 10_000;
  private static final int EXPIRED_AT_ONCE = 256;

  /** Each may let go of a thousand chunks, while nobody else gets anything done. */
  private static final int CLOSED_AT_ONCE = 20;

  /** How long what a client says may be on its way: it tries again for a minute. */
  private static final long LATE_NS = 120_000_000_000L;

  private final Metadata metadata;
  private final LongSupplier clock;
  private final LongSupplier wallNs;
  private final long termNs;
  private final long sessionNs;
  private final long beganNs;
  private final Map<Long, Long> leases = new HashMap<>();
  private final Pins pins;
  private final VersionPins versionPins;
  private final Map<Long, Long> clients = new HashMap<>();
  private long leasesReadNs;
  private long sessionsCheckedNs;
  private long sessionCursor;

  public Leases(Metadata metadata, Timing timing, LongSupplier clock, LongSupplier wallNs) {
    this.metadata = metadata;
    this.clock = clock;
    this.wallNs = wallNs;
    termNs = timing.leaseTimeout().toNanos();
    sessionNs = timing.sessionTimeout().toNanos();
    pins = new Pins(termNs, clock);
    versionPins = new VersionPins(termNs, clock);
    beganNs = clock.getAsLong();
    leasesReadNs = beganNs - termNs;
    sessionsCheckedNs = beganNs;
  }

  /**
   * A client is alive and still wants these. The epochs must be open and its own.
   *
   * @param agesMs how long ago it began to use each inode; clients of before do not say
   */
  public synchronized void renew(long client, long[] epochs, long[] inodes, long[] agesMs) {
    long until = clock.getAsLong() + termNs;
    clients.put(client, clock.getAsLong());
    for (long epoch : epochs) {
      leases.put(epoch, until);
    }
    for (int i = 0; i < inodes.length; i++) {
      long ageMs = i < agesMs.length ? agesMs[i] : AGES_MS;
      long agoNs = LATE_NS + TimeUnit.MILLISECONDS.toNanos(Math.clamp(ageMs, 0, AGES_MS));
      pins.hold(client, inodes[i], agoNs, wallNs.getAsLong());
    }
  }

  /** A client looks at a file, and may then read what it sees. */
  public synchronized void look(long client, long inode) {
    clients.put(client, clock.getAsLong());
    pins.hold(client, inode, 0, wallNs.getAsLong());
  }

  /**
   * A client is alive, though the log stands still so that nobody can say yet which leases are its
   * own: those that are known live on, and it keeps its pins.
   */
  public synchronized void heard(long client, long[] epochs, long[] inodes, long[] agesMs) {
    long until = clock.getAsLong() + termNs;
    for (long epoch : epochs) {
      leases.computeIfPresent(epoch, (e, old) -> until);
    }
    renew(client, new long[0], inodes, agesMs);
  }

  /**
   * Whether a reader needs what a file lost.
   *
   * @param lostNs when, by the wall clock that the log has
   */
  synchronized boolean pinned(long inode, long lostNs) {
    return pins.held(inode, lostNs) || versionPins.keepsBlocks(inode, lostNs);
  }

  VersionPins versionPins() {
    return versionPins;
  }

  /**
   * This process stood still for so long: nobody could be heard, so nobody is held to have been
   * silent. What was renewed since lasts no longer for it.
   */
  synchronized void stoodStill(long ns) {
    long most = clock.getAsLong() + termNs;
    leases.replaceAll((epoch, until) -> Math.min(until + ns, most));
    pins.stoodStill(ns);
    versionPins.paused(ns);
  }

  void run() {
    long now = clock.getAsLong();
    if (now - leasesReadNs >= termNs / 4) {
      leasesReadNs = now;
      meet(metadata.read(txn -> new Queries(txn).leases()), now);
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

  /** Gives leases that are new to this leader a full term, and forgets those that are closed. */
  private synchronized void meet(List<Lease> open, long now) {
    Map<Long, Long> before = new HashMap<>(leases);
    leases.clear();
    for (Lease l : open) {
      leases.put(l.epoch(), before.getOrDefault(l.epoch(), now + termNs));
    }
    pins.expire();
    versionPins.expire();
  }

  private synchronized long[] expired(long now) {
    long[] epochs =
        leases.entrySet().stream()
            .filter(e -> now - e.getValue() >= 0)
            .limit(CLOSED_AT_ONCE)
            .mapToLong(Map.Entry::getKey)
            .toArray();
    for (long e : epochs) {
      leases.put(e, now + termNs); // if the proposal is lost, it is made again
    }
    return epochs;
  }

  private void expireSessions(long now) {
    if (now - beganNs < Math.min(sessionNs, 10 * termNs)) {
      return; // clients that only read have not been heard by this leader yet
    }
    List<Long> idle = new ArrayList<>();
    long before = wallNs.getAsLong() - sessionNs;
    List<Session> page =
        metadata.read(txn -> new Queries(txn).sessions(sessionCursor, SESSIONS_PER_CHECK));
    sessionCursor = page.size() < SESSIONS_PER_CHECK ? 0 : page.getLast().client();
    for (Session s : page) {
      if (s.row().seenNs() < before && !heardSince(s.client(), now - sessionNs)) {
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
    for (int from = 0; from < idle.size(); from += EXPIRED_AT_ONCE) {
      long[] batch = idle.stream().skip(from).limit(EXPIRED_AT_ONCE).mapToLong(c -> c).toArray();
      previous = previous.thenCompose(_ -> metadata.propose(new LogCommand.ExpireSessions(batch)));
    }
  }

  private synchronized boolean heardSince(long client, long sinceNs) {
    Long heard = clients.get(client);
    return heard != null && heard - sinceNs > 0;
  }
}
