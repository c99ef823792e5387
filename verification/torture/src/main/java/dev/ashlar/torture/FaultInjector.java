package dev.ashlar.torture;

import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.torture.faultfs.Fault;
import dev.ashlar.torture.faultfs.Fault.Action;
import dev.ashlar.torture.faultfs.Fault.Effect;
import dev.ashlar.torture.faultfs.FaultFs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;

/** Injects faults into a torture cluster, and clears them again. Not thread-safe. */
record FaultInjector(TortureCluster cluster, Workload workload, Random random) {
  private static final int MAX_FLIPS = 20;
  private static final long GRACE_NS = Duration.ofSeconds(3).toNanos();
  private static final Duration STOP_USING = Duration.ofSeconds(20);

  /** Whether this fault can be injected into this server in the current environment. */
  boolean supports(FaultKind kind, ServerProcess m) {
    return (!kind.needsFaultFs() || m.faultDisk().layer() != null)
        && (!kind.needsPartitions() || cluster.network().canCut())
        && (m.master ? kind.forMasters() : kind.forServers())
        && (kind != FaultKind.DESTROYED || !workload.hasPendingAction());
  }

  /**
   * @param m the target; ignored by cluster-wide faults
   */
  void injectInto(FaultKind kind, ServerProcess m) throws IOException {
    if (kind.damaging) {
      m.allowExit();
    }
    switch (kind) {
      case KILL -> m.kill();
      case STOP -> {
        m.stop();
        m.start();
      }
      case PAUSE -> m.pause();
      case POWER_CUT -> {
        m.powerCut(random);
        m.start();
      }
      case ALL_KILLED -> {
        for (ServerProcess each : cluster.all()) {
          each.kill();
        }
        cluster.start();
      }
      case ALL_WITHOUT_POWER -> {
        for (ServerProcess each : cluster.all()) {
          each.kill();
        }
        for (ServerProcess each : cluster.all()) {
          each.powerCut(random);
        }
        cluster.start();
      }
      case ISOLATE -> {
        dropIncoming(m);
        dropOutgoing(m);
      }
      case DEAF -> dropOutgoing(m);
      case SPLIT -> split();
      case PARTED -> cutOneLink(m);
      case SLOW -> inject(m, new Fault(all(), _ -> true, Effect.SLOW, 40));
      case HANG -> inject(m, new Fault(all(), _ -> true, Effect.HANG, Fault.UNLIMITED));
      case TRANSFER -> workload.administer(new AdminRequest.TransferLeadership(m.name()));
      case SNAPSHOT -> workload.administer(new AdminRequest.WriteSnapshot());
      case SYNC_ERROR -> {
        int times = random.nextBoolean() ? 1 : Fault.UNLIMITED;
        inject(m, Fault.errors(Action.SYNC).times(times));
      }
      case WRITE_ERROR -> inject(m, Fault.errors(Action.WRITE));
      case READ_ERROR -> inject(m, Fault.errors(Action.READ));
      case READ_FLIPS ->
          inject(
              m,
              new Fault(
                  Set.of(Action.READ),
                  FaultInjector::isSegment,
                  Effect.FLIP,
                  1 + random.nextInt(5)));
      case MEDIA_FLIPS -> flip(m);
      case FULL -> full(m);
      case DESTROYED -> {
        m.destroy(List.of(m.faultDisk()), random);
        if (m.master) {
          workload.administerUntilDone(cluster.replaceMaster(m));
        }
        m.start();
      }
    }
  }

  private static Set<Action> all() {
    return Set.of(Action.values());
  }

  private static boolean isSegment(String path) {
    return path.endsWith(".seg"); // other damage is reported when a disk is opened
  }

  private static void inject(ServerProcess m, Fault fault) {
    FaultFs disk = m.faultDisk().layer();
    if (disk != null) {
      disk.inject(fault);
    }
  }

  private static void full(ServerProcess m) {
    FaultFs disk = m.faultDisk().layer();
    if (disk != null) {
      disk.full(true);
    }
  }

  private void flip(ServerProcess m) throws IOException {
    FaultFs disk = m.faultDisk().layer();
    if (disk == null) {
      return;
    }
    List<Path> files;
    try (Stream<Path> walk = Files.walk(disk.lower())) {
      files =
          walk.filter(Files::isRegularFile).filter(f -> isSegment(f.toString())).sorted().toList();
    }
    int flips = files.isEmpty() ? 0 : 1 + random.nextInt(MAX_FLIPS);
    for (int i = 0; i < flips; i++) {
      Path file = files.get(random.nextInt(files.size()));
      long size = Files.exists(file) ? Files.size(file) : 0;
      if (size > 0) {
        disk.flip(disk.lower().relativize(file), random.nextLong(size), random.nextInt(8));
      }
    }
  }

  private void dropOutgoing(ServerProcess m) throws IOException {
    cluster.network().cut(m.index, Network.CLIENTS);
    for (ServerProcess other : cluster.all()) {
      cluster.network().cut(m.index, other.index);
    }
  }

  private void dropIncoming(ServerProcess m) throws IOException {
    cluster.network().cut(Network.CLIENTS, m.index);
    for (ServerProcess other : cluster.all()) {
      cluster.network().cut(other.index, m.index);
    }
  }

  /** Partitions the servers into two sides. The clients reach both. */
  private void split() throws IOException {
    boolean[] left = new boolean[cluster.all().size()];
    for (int i = 0; i < left.length; i++) {
      left[i] = random.nextBoolean();
    }
    for (ServerProcess a : cluster.all()) {
      for (ServerProcess b : cluster.all()) {
        if (left[a.index] != left[b.index]) {
          cluster.network().cut(a.index, b.index);
        }
      }
    }
  }

  /** Cuts the link to one other server or to the clients, in one or both directions. */
  private void cutOneLink(ServerProcess m) throws IOException {
    int last = cluster.all().size() - 1;
    int other = random.nextInt(Network.CLIENTS, last);
    other = other < m.index ? other : other + 1;
    cluster.network().cut(m.index, other);
    if (random.nextBoolean()) {
      cluster.network().cut(other, m.index);
    }
  }

  /**
   * Restores links, resumes paused processes, clears disk faults and starts stopped servers. Lost
   * data stays lost.
   *
   * @param damaged the servers whose disk failed; they are restarted
   */
  void heal(Set<ServerProcess> damaged) throws IOException {
    cluster.network().heal();
    for (ServerProcess m : cluster.all()) {
      m.resume();
    }
    for (ServerProcess m : damaged) {
      mustNotUseFailedDisk(m);
    }
    for (ServerProcess m : cluster.all()) {
      FaultFs disk = m.faultDisk().layer();
      if (disk != null) {
        disk.heal();
      }
      if (m.exitedUnexpectedly() && !damaged.contains(m)) {
        throw new AssertionError(m.name() + " exited unexpectedly\n" + m.logTail());
      }
      if (damaged.contains(m)) {
        m.kill();
      }
      m.nextFaultDisk();
    }
    cluster.start();
  }

  /**
   * After a failed sync, the state of the disk is unknown. A master must not write or sync to it
   * again. A chunk server may open it again, and fsck shows whether it trusts what was dropped.
   */
  private static void mustNotUseFailedDisk(ServerProcess m) {
    FaultFs disk = m.faultDisk().layer();
    if (!m.master || disk == null || disk.activity().failedSyncs() == 0 || !m.running()) {
      return;
    }
    long[] last = {-1, System.nanoTime()};
    Await.until(
        m.name() + " stops using a disk whose sync failed",
        STOP_USING,
        () -> {
          long changes = disk.activity().writes() + disk.activity().syncs();
          if (changes != last[0]) {
            last[0] = changes;
            last[1] = System.nanoTime();
          }
          return !m.running() || System.nanoTime() - last[1] > GRACE_NS;
        });
  }
}
