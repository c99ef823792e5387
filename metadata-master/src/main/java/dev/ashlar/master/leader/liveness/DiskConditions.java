package dev.ashlar.master.leader.liveness;

import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.SpaceReserve;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.protocol.internal.DiskCondition;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;
import java.util.stream.LongStream;

/**
 * Derives each disk's {@link Ailment} from what the servers measure. Disks are compared with their
 * peers, so that a cluster that is slow as a whole has no slow disk. Not thread-safe.
 */
final class DiskConditions {
  /** How many times the median of its peers a slow or hung disk takes. */
  private static final int FACTOR = 5;

  /** Below these latencies, a disk is not slow however fast its peers are. */
  private static final long HARD_DISK_FLOOR_MICROS = 100_000;

  private static final long SSD_FLOOR_MICROS = 10_000;

  /** Longer than a single late request shows in a latency. */
  private static final long SLOW_AFTER_NS = TimeUnit.SECONDS.toNanos(20);

  /** The time to recover doubles with each relapse, because some disks are slow only in use. */
  private static final int MAX_RELAPSES = 5;

  private static final long RELAPSE_NS = TimeUnit.HOURS.toNanos(1);

  private static final long MIN_HANG_MS = 5_000;

  /** A disk that has not answered for this long hangs, even if its peers do too. */
  private static final long MAX_HANG_MS = 30_000;

  private static final int MANY_ERRORS = 10;

  /** A longer gap between two assessments says nothing about the disks. */
  private static final long MAX_STEP_NS = TimeUnit.SECONDS.toNanos(5);

  private static final long MIN_STEP_NS = TimeUnit.MILLISECONDS.toNanos(200);

  private static final class History {
    /** Grows while the disk looks slow, and shrinks otherwise. */
    long slowNs;

    boolean slow;
    int relapses;
    long wellNs = RELAPSE_NS;

    /** For how long it has been slow, erring or read-only. */
    long ailingNs;

    long peerMicros;
    boolean avoided;

    void advance(boolean looksSlow, long stepNs) {
      slowNs =
          Math.clamp(slowNs + (looksSlow ? stepNs : -stepNs >> relapses + 1), 0, SLOW_AFTER_NS);
      boolean was = slow;
      slow = slowNs == SLOW_AFTER_NS || (slow && slowNs > 0);
      if (slow && !was && wellNs < RELAPSE_NS) {
        relapses = Math.min(relapses + 1, MAX_RELAPSES);
      }
      wellNs = slow ? 0 : Math.min(wellNs + stepNs, RELAPSE_NS);
      if (!slow && wellNs == RELAPSE_NS) {
        relapses = 0;
      }
    }
  }

  private final Map<Long, History> histories = new HashMap<>();
  private long[] readLast = {};
  private long hangMs = MIN_HANG_MS;
  private long assessedNs;

  DiskConditions(long nowNs) {
    assessedNs = nowNs;
  }

  /** Bounds the work of many heartbeats. */
  boolean isDue(long nowNs) {
    return nowNs - assessedNs >= MIN_STEP_NS;
  }

  /**
   * @param reports those of the open disks on live servers
   */
  void assess(List<DiskReport> reports, Topology topology, long nowNs) {
    long stepNs = Math.min(nowNs - assessedNs, MAX_STEP_NS);
    assessedNs = nowNs;
    histories.keySet().retainAll(topology.disks().keySet());
    long usualMs =
        median(
            reports.stream()
                .map(DiskReport::measured)
                .mapToLong(c -> Math.max(c.stalledMs(), c.writeMicros() / 1000)));
    hangMs = Math.clamp(FACTOR * usualMs, MIN_HANG_MS, MAX_HANG_MS);
    for (boolean ssd : List.of(false, true)) {
      List<DiskReport> peers = reports.stream().filter(report -> report.ssd() == ssd).toList();
      compare(peers, stepNs);
      boolean dispensable = othersSuffice(peers, topology);
      for (DiskReport report : peers) {
        History history = history(report.disk());
        Ailment ailment = lastingAilment(report);
        history.avoided = ailment != Ailment.NONE && dispensable;
        history.ailingNs =
            ailment == Ailment.NONE || topology.lifecycle().draining(report.disk())
                ? 0
                : history.ailingNs + stepNs;
      }
    }
    readLast =
        reports.stream().filter(r -> ailment(r).isReadLast()).mapToLong(DiskReport::disk).toArray();
  }

  long[] readLast() {
    return readLast;
  }

  private void compare(List<DiskReport> peers, long stepNs) {
    long usualRead = median(peers, DiskCondition::readMicros);
    long usualWrite = median(peers, DiskCondition::writeMicros);
    for (DiskReport report : peers) {
      DiskCondition c = report.measured();
      long floor =
          report.ssd() || c.medium() == DiskCondition.Medium.FAST
              ? SSD_FLOOR_MICROS
              : HARD_DISK_FLOOR_MICROS;
      History history = history(report.disk());
      history.peerMicros = c.readMicros() > c.writeMicros() ? usualRead : usualWrite;
      boolean late =
          c.readMicros() > Math.max(floor, FACTOR * usualRead)
              || c.writeMicros() > Math.max(floor, FACTOR * usualWrite);
      history.advance(late && !isBusy(report, floor, peers), stepNs);
    }
  }

  /**
   * Whether its drive does more for other programs than a slow one could. That explains nothing if
   * a peer is on the same file system, because the peer would be late too.
   */
  private static boolean isBusy(DiskReport disk, long floorMicros, List<DiskReport> peers) {
    return disk.measured().foreignLoad() > FACTOR * 1_000_000 / floorMicros
        && peers.stream().filter(peer -> fileSystem(peer) == fileSystem(disk)).count() == 1;
  }

  private static long fileSystem(DiskReport disk) {
    return disk.fileSystem() == null ? disk.disk() : disk.fileSystem().id();
  }

  private static long median(List<DiskReport> reports, ToLongFunction<DiskCondition> latency) {
    return median(reports.stream().map(DiskReport::measured).mapToLong(latency).filter(l -> l > 0));
  }

  /** The lower median, which for a disk above it is the median of the others. */
  private static long median(LongStream values) {
    long[] sorted = values.sorted().toArray();
    return sorted.length == 0 ? 0 : sorted[(sorted.length - 1) / 2];
  }

  /** Whether the healthy disks can take two copies, on two hosts if all disks can. */
  private boolean othersSuffice(List<DiskReport> peers, Topology topology) {
    List<DiskReport> writable =
        peers.stream()
            .filter(r -> r.state() == DiskState.UP && ailment(r) != Ailment.HUNG)
            .filter(r -> !topology.lifecycle().draining(r.disk()))
            .filter(r ->
                r.freeBytes() - SpaceReserve.bytes(r.capacityBytes()) >= Placement.MIN_FREE_BYTES)
            .toList();
    List<DiskReport> healthy = writable.stream().filter(r -> ailment(r) == Ailment.NONE).toList();
    return healthy.size() >= 2 && hosts(healthy, topology) == hosts(writable, topology);
  }

  private static long hosts(List<DiskReport> disks, Topology topology) {
    return disks.stream().map(report -> topology.host(report.disk())).distinct().limit(2).count();
  }

  private History history(long disk) {
    return histories.computeIfAbsent(disk, _ -> new History());
  }

  Ailment ailment(DiskReport report) {
    DiskCondition c = report.measured();
    History history = history(report.disk());
    // Long requests are no news on a slow disk, and no writer waits for them.
    long limitMs = history.slow && history.avoided ? MAX_HANG_MS : hangMs;
    return c.overdue() || c.stalledMs() >= limitMs ? Ailment.HUNG : lastingAilment(report);
  }

  private Ailment lastingAilment(DiskReport report) {
    DiskCondition c = report.measured();
    if (c.readOnly()) {
      return Ailment.READ_ONLY;
    }
    if (c.recentErrors() >= MANY_ERRORS) {
      return Ailment.ERRORS;
    }
    return history(report.disk()).slow ? Ailment.SLOW : Ailment.NONE;
  }

  /** Whether the disk gets no new data. An ailing one still does if nothing else will do. */
  boolean isAvoided(DiskReport report) {
    return report.measured().readOnly() || history(report.disk()).avoided;
  }

  /** For how long the disk has been slow, erring or read-only without being drained. */
  long ailingNs(long disk) {
    return history(disk).ailingNs;
  }

  /** The usual value among its peers of the higher of a disk's two latencies. */
  long peerMicros(long disk) {
    return history(disk).peerMicros;
  }
}
