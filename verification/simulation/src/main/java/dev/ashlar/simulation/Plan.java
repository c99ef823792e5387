package dev.ashlar.simulation;

import dev.ashlar.protocol.Policy;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The cluster and the faults that a seed determines.
 *
 * <p>Crashes, pauses, partitions and power cuts are unlimited, because they harm no synced data.
 * Faults that damage synced data hit one disk per round, and the cluster heals before the next
 * round. Every committed chunk survives one loss, even if it was written while servers were down.
 *
 * @param catastrophe whether the run ends by losing more disks than any policy tolerates
 * @param faults in chronological order
 * @param drills the conditions of the {@link DiskDrill}s that follow the rounds
 */
record Plan(
    long seed,
    int masters,
    Hardware hardware,
    int clients,
    List<Policy> policies,
    int rounds,
    boolean catastrophe,
    List<Fault> faults,
    List<DiskDrill.Condition> drills) {
  private static final long S = 1_000_000_000L;

  /** The length of the part of a round in which faults start. */
  static final long WINDOW_NS = 60 * S;

  private static final List<List<String>> POLICIES =
      List.of(
          List.of("rs-2-1-16k", "rs-2-1-16k-32k"),
          List.of("rs-3-2-16k", "mirror-2-16k-32k"),
          List.of("mirror-3-16k", "rs-2-1-16k-48k"),
          List.of("rs-3-2-16k-32k", "xor-2-1-32k"),
          List.of("rs-4-2-16k-32k", "mirror-3-16k-32k"));

  /** Operator actions on a host. Every round has one or two. */
  private static final List<Fault.Kind> OPERATIONS =
      List.of(
          Fault.Kind.CLOSED_PORT,
          Fault.Kind.REBOOT,
          Fault.Kind.ADD_DISK,
          Fault.Kind.DRAIN,
          Fault.Kind.MAINTENANCE);

  private static final List<Fault.Kind> OTHER_FAULTS =
      Stream.of(Fault.Kind.values())
          .filter(kind -> !OPERATIONS.contains(kind) && kind != Fault.Kind.ADD_HOST)
          .toList();

  private static final List<DiskDrill.Condition> DRILLS = List.of(DiskDrill.Condition.values());

  /** The first policy of a used cluster holds its bulk, and so has large chunks. */
  private static final List<List<String>> USED_POLICIES =
      List.of(
          List.of("rs-4-2-16k", "rs-4-2-16k-32k"),
          List.of("rs-4-2-16k", "mirror-3-16k-32k"),
          List.of("rs-2-1-16k", "rs-2-1-16k-32k"),
          List.of("rs-3-2-16k", "mirror-2-16k-32k"));

  /** Six of eleven seeds start used. No other choice by the seed has this modulus. */
  private static final Set<Long> USED_REMAINDERS = Set.of(0L, 3L, 5L, 6L, 8L, 10L);

  static Plan of(long seed, int rounds) {
    return of(seed, rounds, USED_REMAINDERS.contains(seed % 11));
  }

  /**
   * @param used whether the run starts with a used cluster instead of an empty one
   */
  static Plan of(long seed, int rounds, boolean used) {
    Random random = new Random(seed * 0x9E3779B97F4A7C15L + 17);
    List<List<String>> choices = used ? USED_POLICIES : POLICIES;
    List<Policy> policies =
        choices.get(random.nextInt(choices.size())).stream().map(Policy::parse).toList();
    int width = policies.stream().mapToInt(Policy::width).max().orElse(1);
    int masters = random.nextInt(5) == 0 ? 5 : 3;
    Hardware hardware = used ? Hardware.drawUsed(random) : Hardware.draw(width, random);
    if (hasSsds(seed)) { // SSDs for journals, and in half of these runs for the second policy too
      boolean storesData = random.nextBoolean();
      policies = List.of(policies.getFirst(), policies.getLast().withSsd(storesData));
      hardware =
          hardware.withSsds(
              (storesData ? policies.getLast().width() + 1 : 2) + random.nextInt(3), random);
    }
    List<Fault> faults = new ArrayList<>();
    for (int round = 0; round < rounds; round++) {
      addFaults(faults, round, masters, hardware, 2 + gateways(seed), random);
      for (int i = random.nextInt(2); i < 2; i++) {
        Fault.Kind kind = OPERATIONS.get(random.nextInt(OPERATIONS.size()));
        faults.add(
            operation(round, kind, masters + random.nextInt(hardware.initialHosts()), random));
      }
    }
    if (hardware.hosts().getLast().spare()) {
      faults.add(
          operation(
              random.nextInt(rounds),
              Fault.Kind.ADD_HOST,
              masters + hardware.initialHosts(),
              random));
    }
    faults.sort(Comparator.comparingInt(Fault::round).thenComparingLong(Fault::atNs));
    return new Plan(
        seed,
        masters,
        hardware,
        2,
        policies,
        rounds,
        random.nextInt(4) == 0,
        List.copyOf(faults),
        List.of(DRILLS.get((int) (seed % DRILLS.size()))));
  }

  Plan with(List<Fault> subset) {
    return new Plan(
        seed,
        masters,
        hardware,
        clients,
        policies,
        rounds,
        catastrophe,
        List.copyOf(subset),
        drills);
  }

  /** Whether this run has snapshots and pins. Some must not: they hide chunks freed too early. */
  boolean takesSnapshots() {
    return seed % 7 < 5;
  }

  /**
   * Whether a run without a catastrophe ends with a loss of masters, instead of a drill of locks.
   */
  boolean losesMasters() {
    return hardware.used() || !takesSnapshots();
  }

  /** Whether clients also do the work of an S3 gateway. */
  boolean servesObjects() {
    return seed % 5 != 0;
  }

  /** Whether gateways share a volume. The other seeds have shared files or write-back instead. */
  boolean servesVolume() {
    return gateways(seed) > 0;
  }

  /**
   * Whether volumes get snapshots and clones, and the job maintains them and the gateways' volume.
   */
  boolean keepsFamilies() {
    return seed % 4 == 3;
  }

  private static int gateways(long seed) {
    return seed % 2 == 1 ? VolumeWorkload.GATEWAYS : 0;
  }

  boolean hasSsds() {
    return hasSsds(seed);
  }

  private static boolean hasSsds(long seed) {
    return seed % 3 == 0;
  }

  private static Fault operation(int round, Fault.Kind kind, int target, Random random) {
    return new Fault(
        round,
        random.nextLong(WINDOW_NS * 3 / 4),
        kind,
        target,
        random.nextInt(1000),
        random.nextLong(6 * S, 35 * S));
  }

  private static void addFaults(
      List<Fault> faults, int round, int masters, Hardware hardware, int clients, Random random) {
    int servers = hardware.hosts().size();
    int users = clients + 1; // the compactor is one more client
    int machines = masters + servers + users;
    int victim = masters + random.nextInt(hardware.initialHosts());
    int count = 2 + random.nextInt(9);
    boolean damage = random.nextInt(3) > 0;

    for (int i = 0; i < count; i++) {
      Fault.Kind kind = OTHER_FAULTS.get(random.nextInt(OTHER_FAULTS.size()));
      if (kind.damage() && !damage) {
        continue;
      }
      boolean server =
          kind.damage() || kind == Fault.Kind.SLOW_DISK || kind == Fault.Kind.FULL_DISK;
      boolean client =
          (kind == Fault.Kind.PAUSE || kind == Fault.Kind.ISOLATE) && random.nextBoolean();
      int target = random.nextInt(machines);
      if (kind.damage()) {
        target = victim;
      } else if (server) {
        target = masters + random.nextInt(servers);
      } else if (client) {
        target = masters + servers + random.nextInt(users);
      } else if (kind == Fault.Kind.KILL_AT_IO || kind == Fault.Kind.POWER_CUT_AT_IO) {
        target %= masters + servers; // clients have no disks
      }
      long at = (long) (random.nextDouble() * WINDOW_NS);
      long maxSeconds = kind == Fault.Kind.OUTAGE ? 400 : 60;
      long length = (long) (random.nextDouble() * random.nextDouble() * maxSeconds * S);
      faults.add(new Fault(round, at, kind, target, random.nextInt(1000), length));
    }
  }
}
