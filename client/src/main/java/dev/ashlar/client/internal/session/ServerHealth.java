package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ExtentCommand;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the recent latency and failures of disks, and the servers that could not be reached, to
 * decide when a request is late and which blocks to avoid. One disk says nothing about the others
 * of its server. This only affects speed: an avoided block is still used if too few others are
 * left. Thread-safe.
 */
public final class ServerHealth {
  private static final long MS = 1_000_000;

  /** The lowest threshold for a late reply. */
  private static final long FLOOR_NS = 50 * MS;

  /** The threshold for a disk with few samples. */
  private static final long UNKNOWN_NS = 250 * MS;

  private static final long CEILING_NS = 2_000 * MS;

  /**
   * How long a disk is avoided after it was slow once, and a disk or server after it failed once.
   */
  private static final long SLOW_AVOID_NS = 250 * MS;

  private static final long FAILED_AVOID_NS = 2_000 * MS;
  private static final long MAX_AVOID_NS = 30_000 * MS;

  /** The interval between probes of a suspect disk or server. */
  private static final long PROBE_INTERVAL_NS = 2_000 * MS;

  /** A writer waits several times the usual latency, because dropping a block costs a repair. */
  private static final int WRITE_PATIENCE_FACTOR = 6;

  private static final long MIN_WRITE_PATIENCE_NS = 600 * MS;

  private static final int SAMPLES = 64;

  private static final long NO_DETOUR_NS = 1_000 * MS;

  /**
   * How long a disk is avoided after a write has found a detour around it. That outlasts the
   * write's further detours and attempts, which would otherwise return to the disk.
   */
  private static final long DETOURED_NS = 10_000 * MS;

  private record NoDetour(long[] slowDisks, long atNs) {}

  private final Map<String, Backoff> failedServers = new ConcurrentHashMap<>();
  private final Map<Long, Disk> disks = new ConcurrentHashMap<>();
  private final Map<Policy, NoDetour> noDetours = new ConcurrentHashMap<>();
  private final Map<Long, Long> detouredNs = new ConcurrentHashMap<>();
  private final LongSupplier nanoClock;
  private volatile Set<Long> ailing = Set.of();

  public ServerHealth(LongSupplier nanoClock) {
    this.nanoClock = nanoClock;
  }

  private static final class Disk {
    final Backoff backoff = new Backoff();
    private final long[] samples = new long[SAMPLES];
    private int count;
    volatile @Nullable Long lastReplyNs;
    volatile long lateNs = UNKNOWN_NS;
    volatile long writePatienceNs = CEILING_NS;

    /** Returns whether the reply was in time. */
    synchronized boolean recordLatency(long tookNs) {
      samples[count++ % SAMPLES] = tookNs;
      boolean inTime = tookNs <= lateNs;
      if (count < 8 || count % 8 == 0) {
        long[] sorted = Arrays.copyOf(samples, Math.min(count, SAMPLES));
        Arrays.sort(sorted);
        long p95 = sorted[Math.min(sorted.length - 1, sorted.length * 95 / 100)];
        writePatienceNs =
            count < 3
                ? CEILING_NS
                : Math.clamp(WRITE_PATIENCE_FACTOR * p95, MIN_WRITE_PATIENCE_NS, CEILING_NS);
        lateNs = Math.clamp(p95 + p95 / 2, count < 8 ? UNKNOWN_NS : FLOOR_NS, CEILING_NS);
      }
      return inTime;
    }
  }

  private static final class Backoff {
    private long avoidUntilNs;
    private long avoidForNs;

    synchronized void avoid(long nowNs, long firstNs) {
      if (avoidForNs != 0 && nowNs - avoidUntilNs < 0) {
        return; // concurrent failures count once
      }
      avoidForNs = Math.clamp(avoidForNs * 2, firstNs, MAX_AVOID_NS);
      avoidUntilNs = nowNs + avoidForNs;
    }

    synchronized boolean avoided(long nowNs) {
      return avoidForNs != 0 && nowNs - avoidUntilNs < 0;
    }

    synchronized boolean isSuspect() {
      return avoidForNs != 0;
    }

    synchronized boolean claimProbe(long nowNs) {
      if (avoided(nowNs)) {
        return false;
      }
      avoidUntilNs = nowNs + PROBE_INTERVAL_NS;
      return true;
    }

    synchronized void reset() {
      avoidForNs = 0;
    }
  }

  private Backoff failed(String server) {
    return failedServers.computeIfAbsent(server, _ -> new Backoff());
  }

  private Disk disk(BlockPlace place) {
    return disks.computeIfAbsent(place.disk(), _ -> new Disk());
  }

  /** Records the latency of a successful request. */
  public void recordLatency(BlockPlace place, long tookNs) {
    Disk disk = disk(place);
    disk.lastReplyNs = nanoClock.getAsLong();
    if (disk.recordLatency(tookNs)) {
      disk.backoff.reset();
      failed(place.server()).reset();
    }
  }

  /**
   * Whether a disk has answered nothing for this long. One that does answer is only busy, and
   * decoding its blocks from k others would overload those too.
   */
  public boolean isSilent(BlockPlace place, long forNs) {
    Long last = disk(place).lastReplyNs;
    return last == null || nanoClock.getAsLong() - last >= forNs;
  }

  /**
   * Avoids a disk for some seconds, doubling with each consecutive failure. If its server could not
   * be reached, that is avoided as a whole.
   */
  public void recordFailure(BlockPlace place, ErrorCode code) {
    (code == ErrorCode.UNAVAILABLE ? failed(place.server()) : disk(place).backoff)
        .avoid(nanoClock.getAsLong(), FAILED_AVOID_NS);
  }

  /** Sets the disks that the leader wants to be read last. */
  public void setAiling(long[] ids) {
    ailing = Arrays.stream(ids).boxed().collect(Collectors.toSet());
  }

  /**
   * Avoids a silent disk briefly after a hedged request beat it, doubling each consecutive time.
   */
  public void recordSlow(BlockPlace place) {
    if (isSilent(place, lateNs(place))) {
      disk(place).backoff.avoid(nanoClock.getAsLong(), SLOW_AVOID_NS);
    }
  }

  /** The disks that have failed or were too slow moments ago, in ascending order. */
  public long[] avoidedDisks() {
    long nowNs = nanoClock.getAsLong();
    return disks.entrySet().stream()
        .filter(disk -> disk.getValue().backoff.avoided(nowNs) || isDetoured(disk.getKey(), nowNs))
        .mapToLong(Map.Entry::getKey)
        .sorted()
        .limit(ExtentCommand.Detour.MAX_DISKS)
        .toArray();
  }

  private boolean isDetoured(long disk, long nowNs) {
    Long sinceNs = detouredNs.get(disk);
    return sinceNs != null && nowNs - sinceNs < DETOURED_NS;
  }

  /** Records that other disks can stand in for those that have just failed or were too slow. */
  public void recordDetour() {
    long nowNs = nanoClock.getAsLong();
    disks.forEach((id, disk) -> {
      if (disk.backoff.avoided(nowNs)) {
        detouredNs.put(id, nowNs);
      }
    });
  }

  /** Ends the effect of {@link #recordDetour}. Returns whether fewer disks are avoided now. */
  public boolean forgetDetours() {
    int before = avoidedDisks().length;
    detouredNs.clear();
    return avoidedDisks().length < before;
  }

  /** Records that the leader has no whole placement group of a policy without these disks. */
  public void recordNoDetour(Policy policy, long[] slowDisks) {
    noDetours.put(policy, new NoDetour(slowDisks, nanoClock.getAsLong()));
  }

  /** Whether {@link #recordNoDetour} was called moments ago, so that asking again is pointless. */
  public boolean hasNoDetour(Policy policy, long[] slowDisks) {
    NoDetour last = noDetours.get(policy);
    return last != null
        && nanoClock.getAsLong() - last.atNs < NO_DETOUR_NS
        && Arrays.equals(last.slowDisks, slowDisks);
  }

  /** Whether the disk or its server has failed moments ago. */
  public boolean isAvoided(BlockPlace place) {
    long nowNs = nanoClock.getAsLong();
    return disk(place).backoff.avoided(nowNs)
        || isDetoured(place.disk(), nowNs)
        || failed(place.server()).avoided(nowNs);
  }

  /**
   * Whether the disk is ailing, or it or its server was avoided and has not replied in time since.
   */
  public boolean isSuspect(BlockPlace place) {
    return ailing.contains(place.disk())
        || disk(place).backoff.isSuspect()
        || failed(place.server()).isSuspect();
  }

  /**
   * Returns true to one caller per interval, who then probes the suspect disk in parallel with
   * others, so that no read waits for it.
   */
  public boolean claimProbe(BlockPlace place) {
    Backoff failed = failed(place.server());
    return !ailing.contains(place.disk())
        && (failed.isSuspect() ? failed : disk(place).backoff).claimProbe(nanoClock.getAsLong());
  }

  /** The time after which a read from this disk is late. */
  public long lateNs(BlockPlace place) {
    return disk(place).lateNs;
  }

  /**
   * The time after which a write may go on without this disk. Longest while it is slow or unknown.
   */
  public long writePatienceNs(BlockPlace place) {
    return disk(place).writePatienceNs;
  }
}
