package dev.ashlar.master.leader.lease;

import dev.ashlar.master.config.Timing;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.query.SessionQueries;
import dev.ashlar.master.state.lease.GraceTable;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.PosixLogCommand;
import dev.ashlar.master.state.posix.ClientLeases;
import dev.ashlar.master.state.posix.LeaseGrace;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Rows.SessionRow;
import dev.ashlar.master.state.table.Tables;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.stream.LongStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks client liveness on the leader. It renews leases and pins, proposes to close expired leases
 * or to start their {@linkplain LeaseGrace grace period}, and proposes to expire idle sessions.
 *
 * <p>This is soft state. A new leader grants every open lease a full term, so a failover never
 * expires one. Thread-safe, but only the duty thread may call {@link #run}.
 */
public final class LeaseMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(LeaseMonitor.class);
  private static final long SESSION_CHECK_NS = 60_000_000_000L;
  private static final int SESSIONS_PER_CHECK = 10_000;
  private static final int MAX_SESSIONS_PER_COMMAND = 256;

  /** Closing one lease can release a thousand chunks, during which no other command is applied. */
  private static final int MAX_LEASES_PER_COMMAND = 20;

  private static final int MAX_EXAMINED = 1_024;

  private final Metadata metadata;
  private final LongSupplier clock;

  private final long termNs;
  private final long sessionNs;
  private final long beganNs;
  private final Map<Long, Long> leases = new HashMap<>();
  private final ReadPins pins;
  private final StuckRecalls stuckRecalls;
  private final Map<Long, Long> clients = new HashMap<>();

  /** When the grace period of each expired client lease began. */
  private final Map<Long, Long> lapsedNs = new HashMap<>();

  private long leasesReadNs;
  private long sessionsCheckedNs;
  private long sessionCursor;

  public LeaseMonitor(Metadata metadata, Timing timing, LongSupplier clock) {
    this.metadata = metadata;
    this.clock = clock;

    termNs = timing.leaseTimeout().toNanos();
    sessionNs = timing.sessionTimeout().toNanos();
    pins = new ReadPins(termNs, clock);
    stuckRecalls = new StuckRecalls(metadata);
    beganNs = clock.getAsLong();
    leasesReadNs = beganNs - termNs;
    sessionsCheckedNs = beganNs;
  }

  /** Renews a client's leases. The epochs must be open and belong to the client. */
  public synchronized void renew(long client, long[] epochs) {
    long until = clock.getAsLong() + termNs;
    clients.put(client, clock.getAsLong());
    for (long epoch : epochs) {
      leases.put(epoch, until);
      lapsedNs.remove(epoch);
    }
  }

  /** Like {@link #renew}, after the read barrier. Returns the epochs that the client has lost. */
  public long[] renewHeld(long client, long[] epochs) {
    long[] lost = metadata.read(t -> new SessionQueries(t).lostEpochs(client, epochs));
    Arrays.sort(lost);
    long[] held = Arrays.stream(epochs).filter(e -> Arrays.binarySearch(lost, e) < 0).toArray();
    renew(client, held);
    return lost;
  }

  /**
   * Renews before the read barrier, so that a stalled log expires nothing. Ownership cannot be
   * checked yet, so only leases that are already tracked are extended.
   */
  public synchronized void renewKnown(long client, long[] epochs) {
    long until = clock.getAsLong() + termNs;
    for (long epoch : epochs) {
      leases.computeIfPresent(epoch, (e, old) -> until);
      lapsedNs.remove(epoch);
    }
    renew(client, new long[0]);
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

  /**
   * @param spaceIsShort if so, lapsed leases keep no deleted files
   * @param trustedMs the time by which sessions expire
   */
  public void run(BooleanSupplier spaceIsShort, long trustedMs) {
    long now = clock.getAsLong();
    if (now - leasesReadNs >= termNs / 4) {
      leasesReadNs = now;
      trackOpenLeases(metadata.read(t -> new SessionQueries(t).leases()), now);
      stuckRecalls.run(now);
    }
    long[] expired = expired(now, spaceIsShort);
    if (expired.length > 0) {
      LOG.info("Closing {} leases that were not renewed", expired.length);
      var _ = metadata.propose(new LogCommand.CloseLeases(expired));
    }
    if (now - sessionsCheckedNs >= SESSION_CHECK_NS) {
      sessionsCheckedNs = now;
      expireSessions(now, TimeUnit.MILLISECONDS.toNanos(trustedMs));
    }
  }

  /** Grants a full term to leases that are new to this leader, and forgets closed ones. */
  private synchronized void trackOpenLeases(List<Long> open, long now) {
    Map<Long, Long> before = new HashMap<>(leases);
    leases.clear();
    for (long epoch : open) {
      leases.put(epoch, before.getOrDefault(epoch, now + termNs));
    }
    lapsedNs.keySet().retainAll(leases.keySet());
    pins.expire();
  }

  /** The leases to close now. Each is examined again after a term, in case its proposal is lost. */
  private long[] expired(long now, BooleanSupplier spaceIsShort) {
    LongStream.Builder closing = LongStream.builder();
    int count = 0;
    for (long epoch : due(now)) {
      if (count == MAX_LEASES_PER_COMMAND) {
        break;
      }
      if (!metadata.read(t -> isInGrace(t, epoch, now))) {
        closing.add(epoch);
        count++;
      } else {
        lapse(epoch, spaceIsShort);
      }
      postpone(epoch, now);
    }
    return closing.build().toArray();
  }

  private synchronized long[] due(long now) {
    return leases.entrySet().stream()
        .filter(e -> now - e.getValue() >= 0)
        .limit(MAX_EXAMINED)
        .mapToLong(Map.Entry::getKey)
        .toArray();
  }

  private synchronized void postpone(long epoch, long now) {
    leases.put(epoch, now + termNs);
  }

  /**
   * Whether an expired lease is in a grace period. A write lease shares that of its client lease,
   * unless the client renews only the latter.
   */
  private synchronized boolean isInGrace(Tables t, long epoch, long now) {
    LeaseOwner owner = t.leaseOwner(epoch);
    if (owner == null || !ClientLeases.isClientLease(owner)) {
      long clientLease = owner == null ? 0 : Holds.writingClientLease(t, owner.inode());
      return GraceTable.find(t, clientLease) != null
          && (lapsedNs.containsKey(clientLease)
              || leases.getOrDefault(clientLease, now) - now < termNs / 3);
    }
    GraceTable.Row grace = GraceTable.find(t, epoch);
    return grace != null
        && now - lapsedNs.computeIfAbsent(epoch, _ -> now)
            < TimeUnit.SECONDS.toNanos(grace.graceSeconds());
  }

  /** Starts the grace period of a client lease. Does nothing for a write lease. */
  private void lapse(long epoch, BooleanSupplier spaceIsShort) {
    GraceTable.Row grace = metadata.read(t -> GraceTable.find(t, epoch));
    if (grace == null) {
      return;
    }
    if (!grace.lapsed()) {
      LOG.info(
          "Client lease {} was not renewed, and has {} s of grace", epoch, grace.graceSeconds());
      var _ = metadata.propose(new PosixLogCommand.Lapse(epoch));
    }
    long[] holds = metadata.read(t -> Holds.ofUnlinkedFiles(t, epoch, MAX_EXAMINED));
    if (holds.length > 0 && spaceIsShort.getAsBoolean()) {
      var _ = metadata.propose(new PosixLogCommand.DropLapsedHolds(epoch, holds));
    }
  }

  private void expireSessions(long now, long trustedNs) {
    if (now - beganNs < Math.min(sessionNs, 10 * termNs)) {
      return; // read-only clients may not have contacted this leader yet
    }
    List<Long> idle = new ArrayList<>();
    long before = trustedNs - sessionNs;
    List<Tables.Found<SessionRow>> page =
        metadata.read(t -> new SessionQueries(t).sessions(sessionCursor, SESSIONS_PER_CHECK));
    sessionCursor = page.size() < SESSIONS_PER_CHECK ? 0 : Keys.number(page.getLast().key(), 0);
    for (Tables.Found<SessionRow> s : page) {
      long client = Keys.number(s.key(), 0);
      if (s.row().seenNs() < before && !activeSince(client, now - sessionNs)) {
        idle.add(client);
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
