package dev.ashlar.master.leader.liveness;

import static dev.ashlar.protocol.internal.disk.DiskCondition.FAST_FLOOR_MICROS;
import static dev.ashlar.protocol.internal.disk.DiskCondition.HARD_DISK_FLOOR_MICROS;

import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.Slowness;
import dev.ashlar.master.placement.SpaceReserve;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.function.ToLongFunction;
import java.util.stream.LongStream;

/**
 * Derives each disk's {@link Ailment} from what the servers measure. Disks are compared with their
 * peers, so that a cluster that is slow as a whole has no slow disk. Not thread-safe.
 */
final class DiskConditions {
  /** How many times the median of its peers a slow or hung disk takes. */
  private static final int FACTOR = 5;

  /** Longer than a single late request shows in a latency. */
  private static final long SLOW_AFTER_NS = TimeUnit.SECONDS.toNanos(20);

  /** The time to recover doubles with each relapse, because some disks are slow only in use. */
  private static final int MAX_RELAPSES = 5;

  private static final long RELAPSE_NS = TimeUnit.HOURS.toNanos(1);

  private static final long MIN_HANG_MS = 5_000;

  /** A disk that has not answered for this long hangs, even if its peers do too. */
  private static final long MAX_HANG_MS = 30_000;

  private static final int MANY_ERRORS = 10;
  private static final int MIN_COPIES = 2;

  /** A disk that hangs this often, with shorter pauses than these, is slow. */
  private static final int MANY_HANGS = 3;

  private static final long FORGET_HANGS_NS = TimeUnit.MINUTES.toNanos(5);

  /** Ailments add up over shorter pauses, so that a disk that flaps is drained too. */
  private static final long FORGET_AILMENT_NS = TimeUnit.MINUTES.toNanos(15);

  /** A longer gap between two assessments says nothing about the disks. */
  private static final long MAX_STEP_NS = TimeUnit.SECONDS.toNanos(5);

  private static final long MIN_STEP_NS = TimeUnit.MILLISECONDS.toNanos(200);

  /** A disk that was awake may take less than this for a request after a rest. */
  private static final long MIN_SPIN_UP_MS = 3_000;

  /** The daily probes of disks that spin down repeat the evidence within this time. */
  private static final long FORGET_SPIN_UP_NS = TimeUnit.DAYS.toNanos(2);

  private static final class History {
    /** Grows while the disk looks slow, and shrinks otherwise. */
    long slowNs;

    boolean slow;
    int relapses;
    long wellNs = RELAPSE_NS;

    /** For how long it has been slow, erring or read-only. */
    long ailingNs;

    long sinceAilmentNs;
    long sinceHangNs;
    int hangs;
    boolean hung;
    boolean stalled;
    boolean spinningUp;
    boolean hangsOften;

    long peerMicros;
    boolean avoided;

    void countHang(boolean hangsNow, long stepNs) {
      sinceHangNs = hangsNow ? 0 : sinceHangNs + stepNs;
      hangs = sinceHangNs >= FORGET_HANGS_NS ? 0 : hangs + (hangsNow && !hung ? 1 : 0);
      hung = hangsNow;
    }

    void countAilment(boolean ails, long stepNs) {
      sinceAilmentNs = ails ? 0 : sinceAilmentNs + stepNs;
      ailingNs = sinceAilmentNs >= FORGET_AILMENT_NS ? 0 : ailingNs + (ails ? stepNs : 0);
    }

    void advance(boolean looksSlow, long stepNs) {
      // A disk recovers half as fast as it became slow, and each relapse halves that rate again.
      long recoveryNs = Math.ceilDiv(stepNs, 2L << relapses);
      slowNs = Math.clamp(slowNs + (looksSlow ? stepNs : -recoveryNs), 0, SLOW_AFTER_NS);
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
  private Set<Long> damaging = Set.of();
  private long[] readLast = {};
  private long hangMs = MIN_HANG_MS;
  private long assessedNs;
  private long sinceSpinUpNs = FORGET_SPIN_UP_NS;

  /** Whether a waking disk is more likely to be spinning up than to hang. */
  private boolean awaitsWaking;

  DiskConditions(long nowNs) {
    assessedNs = nowNs;
  }

  /** Bounds the work of many heartbeats. */
  boolean isDue(long nowNs) {
    return nowNs - assessedNs >= MIN_STEP_NS;
  }

  /**
   * @param reports those of the open disks on live servers
   * @param returned is given each disk that is back in service, and may have missed deletions
   */
  void assess(List<DiskReport> reports, Topology topology, long nowNs, LongConsumer returned) {
    long stepNs = Math.min(nowNs - assessedNs, MAX_STEP_NS);
    assessedNs = nowNs;
    histories.keySet().retainAll(topology.disks().keySet());
    long usualMs =
        median(
            reports.stream()
                .map(DiskReport::measured)
                .mapToLong(c -> Math.max(c.stalledMs(), c.writeMicros() / 1000)));
    hangMs = Math.clamp(FACTOR * usualMs, MIN_HANG_MS, MAX_HANG_MS);
    noteSpinUps(reports.stream().filter(report -> !report.ssd()).toList(), stepNs);
    for (boolean ssd : List.of(false, true)) {
      List<DiskReport> peers = reports.stream().filter(report -> report.ssd() == ssd).toList();
      compare(peers, stepNs);
      countHangs(peers, stepNs, returned);
      int healthy = healthyDisks(peers, topology);
      for (DiskReport report : peers) {
        History history = history(report.disk());
        Ailment ailment = lastingAilment(report);
        boolean wasAvoided = history.avoided;
        history.avoided = ailment != Ailment.NONE && healthy >= disksNeeded(ailment, ssd, topology);
        if (wasAvoided && !history.avoided) {
          returned.accept(report.disk());
        }
        history.countAilment(ailment != Ailment.NONE && ailment != Ailment.DAMAGING, stepNs);
        if (topology.lifecycle().draining(report.disk())) {
          history.ailingNs = 0;
        }
      }
    }
    readLast =
        reports.stream().filter(r -> ailment(r).isReadLast()).mapToLong(DiskReport::disk).toArray();
  }

  void damaging(Set<Long> disks) {
    damaging = disks;
  }

  /**
   * One stall after a rest looks like a hang. It is taken for a spin-up until most disks have shown
   * that they are awake, and from then on only if disks have been seen to spin up.
   */
  private void noteSpinUps(List<DiskReport> disks, long stepNs) {
    sinceSpinUpNs = Math.min(sinceSpinUpNs + stepNs, FORGET_SPIN_UP_NS);
    for (DiskReport report : disks) {
      DiskCondition c = report.measured();
      History history = history(report.disk());
      if (history.spinningUp && c.stalledMs() < DiskCondition.MIN_WAKING_MS) {
        sinceSpinUpNs = 0;
      }
      history.spinningUp = c.isWaking() && c.stalledMs() >= MIN_SPIN_UP_MS;
    }
    long resting = disks.stream().filter(report -> report.measured().resting()).count();
    awaitsWaking = 2 * resting >= disks.size() || sinceSpinUpNs < FORGET_SPIN_UP_NS;
  }

  long[] readLast() {
    return readLast;
  }

  private void countHangs(List<DiskReport> peers, long stepNs, LongConsumer returned) {
    long usual = median(peers.stream().mapToLong(report -> history(report.disk()).hangs));
    for (DiskReport report : peers) {
      History history = history(report.disk());
      boolean hangs = ailment(report) == Ailment.HUNG;
      if (history.stalled && !isStalled(report)) {
        returned.accept(report.disk());
      }
      history.stalled = isStalled(report);
      history.countHang(hangs, stepNs);
      history.hangsOften = history.hangs >= MANY_HANGS && usual == 0;
    }
  }

  private void compare(List<DiskReport> peers, long stepNs) {
    long usualRead = median(peers, DiskCondition::readMicros);
    long usualWrite = median(peers, DiskCondition::writeMicros);
    for (DiskReport report : peers) {
      DiskCondition c = report.measured();
      long floor =
          report.ssd() || c.medium() == DiskCondition.Medium.FAST
              ? FAST_FLOOR_MICROS
              : HARD_DISK_FLOOR_MICROS;
      History history = history(report.disk());
      history.peerMicros = c.readMicros() > c.writeMicros() ? usualRead : usualWrite;
      // A write cache makes a hard disk look fast, but does not help its reads.
      long readFloor = report.ssd() ? FAST_FLOOR_MICROS : HARD_DISK_FLOOR_MICROS;
      boolean late =
          c.readMicros() > Math.max(readFloor, FACTOR * usualRead)
              || c.writeMicros() > Math.max(floor, FACTOR * usualWrite);
      // A few late probes of an idle disk must not suffice, and a busy CPU causes short delays too.
      boolean mild = late && Math.max(c.readMicros(), c.writeMicros()) <= HARD_DISK_FLOOR_MICROS;
      history.advance(late && !isBusy(report, floor, peers), mild ? stepNs / 2 : stepNs);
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

  /**
   * How many healthy disks make an ailing one dispensable. A damaging disk delays nobody, and a
   * block on it is better than none, so new data must keep its parity.
   */
  private static int disksNeeded(Ailment ailment, boolean ssd, Topology topology) {
    if (ailment != Ailment.DAMAGING) {
      return MIN_COPIES;
    }
    return topology.groups().values().stream()
        .filter(topology::inUse)
        .map(group -> Policies.of(group.policy()))
        .filter(policy -> policy.ssd() == ssd)
        .mapToInt(policy -> policy.m() + 1)
        .reduce(MIN_COPIES, Math::max);
  }

  /** The healthy disks with space; 0 if they are on one host, and all disks are on several. */
  private int healthyDisks(List<DiskReport> peers, Topology topology) {
    List<DiskReport> writable =
        peers.stream()
            .filter(r -> r.state() == DiskState.UP && ailment(r) != Ailment.HUNG)
            .filter(r -> !topology.lifecycle().draining(r.disk()))
            .filter(r ->
                r.freeBytes() - SpaceReserve.bytes(r.capacityBytes()) >= Placement.MIN_FREE_BYTES)
            .toList();
    List<DiskReport> healthy = writable.stream().filter(r -> ailment(r) == Ailment.NONE).toList();
    return hosts(healthy, topology) == hosts(writable, topology) ? healthy.size() : 0;
  }

  private static long hosts(List<DiskReport> disks, Topology topology) {
    return disks.stream().map(report -> topology.host(report.disk())).distinct().limit(2).count();
  }

  private History history(long disk) {
    return histories.computeIfAbsent(disk, _ -> new History());
  }

  /** A disk that may be spinning up does not hang yet. */
  Ailment ailment(DiskReport report) {
    DiskCondition c = report.measured();
    return c.overdue() || (isStalled(report) && !c.isWaking())
        ? Ailment.HUNG
        : lastingAilment(report);
  }

  /** Whether writers must go on without the disk, because it hangs or probably does. */
  boolean isStalled(DiskReport report) {
    DiskCondition c = report.measured();
    History history = history(report.disk());
    // Long requests are no news on a slow disk, and no writer waits for them.
    long limitMs = history.slow && history.avoided ? MAX_HANG_MS : hangMs;
    return c.overdue() || (c.stalledMs() >= limitMs && !(c.isWaking() && awaitsWaking));
  }

  private Ailment lastingAilment(DiskReport report) {
    DiskCondition c = report.measured();
    if (c.readOnly()) {
      return Ailment.READ_ONLY;
    }
    if (c.recentErrors() >= MANY_ERRORS) {
      return Ailment.ERRORS;
    }
    History history = history(report.disk());
    if (history.slow || history.hangsOften) {
      return Ailment.SLOW;
    }
    return damaging.contains(report.disk()) ? Ailment.DAMAGING : Ailment.NONE;
  }

  /** Whether the disk gets no new data. An ailing one still does if nothing else will do. */
  boolean isAvoided(DiskReport report) {
    return report.measured().readOnly() || isStalled(report) || history(report.disk()).avoided;
  }

  /** For how long the disk has been slow, erring or read-only without being drained. */
  long ailingNs(long disk) {
    return history(disk).ailingNs;
  }

  Slowness slowness(long disk) {
    History history = history(disk);
    return new Slowness(history.peerMicros, history.hangsOften ? history.hangs : 0);
  }
}
