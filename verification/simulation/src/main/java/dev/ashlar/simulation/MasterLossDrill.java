package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.master.archive.ArchivedEntries;
import dev.ashlar.master.backup.Replay;
import dev.ashlar.master.raft.LogApplier;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.archive.ArchiveCatalog;
import dev.ashlar.protocol.internal.archive.ArchiveDisks;
import dev.ashlar.protocol.internal.archive.ArchiveReader;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * Loses all masters, or all but one, at a random moment under load, and often just after another
 * fault. The recovered metadata must be a state that the cluster had at most 10 s before, with all
 * its data, and the cluster must work with it.
 */
@NullMarked
final class MasterLossDrill {
  private static final long SECOND = 1_000_000_000L;
  private static final long MAX_LOSS_NS = 10 * SECOND;
  private static final int NAMES = 8;

  private final Cluster cluster;
  private final Scheduler scheduler;
  private final AuditClient auditor;
  private final Plan plan;
  private final Random random;
  private final NavigableMap<Long, Moment> moments = new TreeMap<>();

  /** The stamp of each write of the witness, by the time of its acknowledgement. */
  private final NavigableMap<Long, Long> acknowledged = new TreeMap<>();

  private long lastStamp;

  /** The applied index, and the logical time of the volume's model. */
  private record Moment(long index, long volumeTime) {}

  MasterLossDrill(Cluster cluster, Scheduler scheduler, AuditClient auditor, Plan plan) {
    this.cluster = cluster;
    this.scheduler = scheduler;
    this.auditor = auditor;
    this.plan = plan;
    random = new Random(plan.seed() * 37 + 11);
  }

  /** Needs a healthy cluster. The workloads and their models are of no use afterwards. */
  void run() {
    ClientMachine witness = cluster.auditor(this::rewriteFiles);
    witness.start();
    cluster.family().allowLoss();
    cluster.loads().forEach(load -> load.setPaused(false));
    pass(MAX_LOSS_NS + random.nextLong(15 * SECOND));
    disturb();
    pass(random.nextLong(20 * SECOND));
    if (plan.seed() % 3 != 2) { // a block that is deleted too early shows only if the archive lags
      cluster
          .servers()
          .forEach(
              host -> host.slots().forEach(slot -> slot.disk().faults().refusesArchive = true));
      pass(random.nextLong(2 * SECOND, 5 * SECOND));
    }

    long safeNs = scheduler.nowNs() - MAX_LOSS_NS;
    Moment safe = Objects.requireNonNull(moments.floorEntry(safeNs)).getValue();
    RaftDisk history = cluster.newest();
    RaftDisk survivor =
        plan.seed() / 2 % 2 == 0
            ? cluster.masters().get(random.nextInt(plan.masters())).disk()
            : null;
    scheduler.note("LOSS OF MASTERS, " + (survivor == null ? "all" : "all but one"));
    witness.crash(true, -1);
    cluster.machines().stream()
        .filter(machine -> !(machine instanceof ServerMachine))
        .forEach(machine -> machine.crash(false, -1));
    scheduler.runUntil(scheduler.nowNs() + 30 * SECOND);
    cluster.clearFaults();

    MemoryStore store = restoreFromDisks();
    long index = store.applied().index();
    if (history.entries(index, safe.index, Integer.MAX_VALUE).stream()
        .anyMatch(item -> !ArchivedEntries.isRoutine(item))) {
      throw new Violation(
          "The disks restore entry "
              + index
              + ", but entry "
              + safe.index
              + " was applied 10 s before the loss");
    }
    requireStateOf(history, store);
    if (survivor != null && survivor.isMoreUpToDateThan(store.applied())) {
      history = survivor;
      store = replay(survivor, survivor.last());
    }
    startFrom(history, store);
    verify(safeNs, safe);
    scheduler.trace().count(Coverage.MASTERS_RECOVERED);
  }

  private void pass(long ns) {
    for (long endNs = scheduler.nowNs() + ns; scheduler.nowNs() < endNs; ) {
      moments.put(
          scheduler.nowNs(),
          new Moment(cluster.newest().store().applied().index(), cluster.volume().now()));
      scheduler.runUntil(Math.min(endNs, scheduler.nowNs() + SECOND / 10));
    }
  }

  /** Hits the leader or a disk of the log, which are what the archive depends on. */
  private void disturb() {
    MasterMachine leader = cluster.leader();
    List<ServerMachine.DiskSlot> slots = new ArrayList<>();
    List<ServerMachine> hosts = new ArrayList<>();
    for (ServerMachine host : cluster.servers()) {
      for (ServerMachine.DiskSlot slot : host.slots()) {
        if (slot.disk().archive().keySet().stream().anyMatch(name -> name.startsWith("log-"))) {
          slots.add(slot);
          hosts.add(host);
        }
      }
    }
    int victim = random.nextInt(slots.size());
    switch (random.nextInt(6)) {
      case 0 -> Objects.requireNonNull(leader).crash(random.nextBoolean(), -1);
      case 1 -> hosts.get(victim).crash(true, 25 * SECOND);
      case 2 -> slots.get(victim).disk().faults().hangs = true;
      case 4 -> hosts.get(victim).pause(25 * SECOND); // it drops packets
      case 3 -> slots.get(victim).disk().faults().full = true;
      default -> {}
    }
  }

  /** Keeps the cluster deleting blocks that were needed a moment ago. */
  private void rewriteFiles(AshlarFileSystem fs, SimWorld world) {
    while (true) {
      try {
        world.pause(SECOND / 10);
        long stamp = ++lastStamp;
        try (FileWriter file = fs.stage(path(stamp), StageOptions.DEFAULT)) {
          file.write(ByteBuffer.wrap(content(stamp)));
          var _ = file.commit();
        }
        acknowledged.put(scheduler.nowNs(), stamp);
      } catch (IOException e) {
        world.note("witness: " + e.getMessage());
      }
    }
  }

  private static String path(long stamp) {
    return "/witness-" + stamp % NAMES;
  }

  private static byte[] content(long stamp) {
    return ByteBuffer.wrap(Content.of(stamp, 150_000)).putLong(stamp).array();
  }

  private LogApplier applier() {
    return cluster.newest().applier;
  }

  private MemoryStore restoreFromDisks() {
    Map<Long, String> addresses = new TreeMap<>();
    for (ServerMachine host : cluster.servers()) {
      host.slots().forEach(slot -> addresses.put(slot.disk().disk(), host.name() + ":1"));
    }
    return require(
        "restore the archive",
        (_, world) -> {
          ArchiveDisks disks =
              new ArchiveDisks(
                  world, cluster.sender(world), disk -> addresses.getOrDefault(disk, ""));
          ArchiveCatalog catalog = new ArchiveCatalog(disks.list(addresses.keySet(), (_, _) -> {}));
          MemoryStore store = new MemoryStore();
          try {
            var _ =
                new ArchiveReader(disks, catalog)
                    .read(
                        catalog.bases().getFirst(),
                        new Replay(store, applier(), Long.MAX_VALUE, () -> {}));
          } catch (IOException e) {
            throw new Violation("The archive cannot be read: " + e.getMessage(), e);
          }
          return store;
        });
  }

  private MemoryStore replay(RaftDisk log, long index) {
    MemoryStore store = new MemoryStore();
    try {
      new Replay(store, applier(), index, () -> {}).apply(log.entries(0, index, Integer.MAX_VALUE));
    } catch (AshlarException e) {
      throw new IllegalStateException(e);
    }
    return store;
  }

  private void requireStateOf(RaftDisk history, MemoryStore restored) {
    Map<ByteBuffer, ByteBuffer> actual = rows(restored);
    Map<ByteBuffer, ByteBuffer> expected = rows(replay(history, restored.applied().index()));
    Optional<ByteBuffer> wrong =
        Stream.concat(actual.keySet().stream(), expected.keySet().stream())
            .filter(key -> !Objects.equals(actual.get(key), expected.get(key)))
            .findFirst();
    if (wrong.isPresent()) {
      throw new Violation(
          "The disks restore a state that the cluster never had, in row "
              + HexFormat.of().formatHex(wrong.get().array()));
    }
  }

  private static Map<ByteBuffer, ByteBuffer> rows(MemoryStore store) {
    Map<ByteBuffer, ByteBuffer> rows = new HashMap<>();
    try (ReadTxn txn = store.read()) {
      txn.scan(
          new byte[0],
          null,
          (key, value) -> {
            if (!Keys.Table.TOKEN_KEYS.has(key)) {
              rows.put(ByteBuffer.wrap(key), ByteBuffer.wrap(value));
            }
            return true;
          });
    }
    return rows;
  }

  private void startFrom(RaftDisk history, MemoryStore store) {
    try (WriteTxn txn = store.write()) {
      MetadataState.markRestored(
          txn, SnapshotView.tables(txn).cluster().timeNs() / 1_000_000, store.applied().index());
      txn.commit();
    }
    cluster.replaceMasters(history, store);
    scheduler.runUntil(scheduler.nowNs() + 45 * SECOND); // a simulated master may start slowly
    var _ =
        require(
            "accept the metadata",
            (fs, _) -> fs.admin().recovery(new RecoveryRequest.Accept(), MasterReply.Text.class));
    scheduler.runUntil(
        scheduler.nowNs() + 40 * SECOND); // the leases end, and the journals are folded
  }

  private void verify(long safeNs, Moment safe) {
    Set<String> lost =
        new Invariants(cluster).lost(require("list the files", (fs, _) -> Invariants.files(fs)));
    if (!lost.isEmpty()) {
      throw new Violation("The recovered metadata needs blocks that were deleted, of " + lost);
    }
    if (!require("list the journals", (fs, _) -> fs.admin().journals()).isEmpty()) {
      throw new Violation("A journal of the recovered metadata cannot be folded");
    }
    Map<String, Long> safeStamps = new TreeMap<>();
    acknowledged.headMap(safeNs).values().forEach(stamp -> safeStamps.put(path(stamp), stamp));
    safeStamps.forEach((path, stamp) -> {
      long found = require("read " + path, (fs, _) -> readStamp(fs, path));
      if (found < stamp) {
        throw new Violation(path + " has lost a write that was acknowledged 10 s before the loss");
      }
    });
    if (plan.servesVolume()) {
      cluster.volume().allowLossSince(safe.volumeTime);
      var _ = require("read and write the volume", cluster.volume()::verifyAll);
    }
    var _ = require("archive the new timeline", (fs, _) -> fs.admin().archive().state());
  }

  private static long readStamp(AshlarFileSystem fs, String path) throws AshlarException {
    try (FileReader file = fs.reader(fs.resolve(path).attr().inode())) {
      ByteBuffer data = ByteBuffer.allocate(Math.toIntExact(file.size()));
      var _ = file.read(0, data);
      if (data.capacity() < Long.BYTES || !Arrays.equals(data.array(), content(data.getLong(0)))) {
        throw new Violation(path + " has content that it never had");
      }
      return data.getLong(0);
    }
  }

  private <T> T require(String action, AuditClient.Job<T> job) {
    T result = auditor.runJob(job, 600 * SECOND);
    if (result == null) {
      throw new Violation("After a loss of masters, the cluster fails to " + action);
    }
    return result;
  }
}
