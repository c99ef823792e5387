package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.RiskPage;
import dev.ashlar.simulation.BlockCensus.Chunk;
import dev.ashlar.simulation.BlockCensus.Disk;
import dev.ashlar.simulation.BlockCensus.Unit;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Checks that {@code health} and {@code risk} match the real state of the disks. */
final class HealthAudit {
  private static final long S = 1_000_000_000L;

  /** Enough for the leader to notice a silent or unreachable server. */
  private static final long DETECTION_NS = 16 * S;

  /** Reasons that must disappear once all faults are over. */
  private static final Set<String> TRANSIENT =
      Set.of(
          "SERVER_DOWN",
          "SERVER_UNREACHABLE",
          "SERVER_PARTLY_REACHABLE",
          "MASTER_DOWN",
          "PORT_BLOCKED",
          "DISK_FAILED",
          "DISK_CLONED",
          "DISK_UNAVAILABLE",
          "DISK_UNRESPONSIVE",
          "SSD_UNRESPONSIVE",
          "DISK_SLOW",
          "DISK_ERRORS",
          "DISK_ERRORS_RECUR",
          "DISK_READ_ONLY",
          "DISK_EVACUATED",
          "DATA_DEGRADED",
          "DATA_NARROW",
          "WRITES_NARROW",
          "REBUILD_STALLED");

  private final Cluster cluster;
  private final Scheduler scheduler;
  private final AuditClient auditor;
  private final List<Policy> policies;
  private final Random random;
  private final boolean takesSnapshots;

  HealthAudit(Cluster cluster, Scheduler scheduler, AuditClient auditor, Plan plan) {
    this.cluster = cluster;
    this.scheduler = scheduler;
    this.auditor = auditor;
    policies = plan.policies();
    takesSnapshots = plan.takesSnapshots();
    random = new Random(new SplittableRandom(plan.seed()).nextLong());
  }

  /**
   * Compares the reported tolerance with the disks while clients write and blocks move. Skipped
   * while a store is closed, which the leader may not know yet. Not for rounds that damage disks.
   */
  void sample() {
    Set<Chunk> chunks = BlockCensus.committed(cluster);
    HealthReport report = auditor.runJob((fs, _) -> fs.admin().health(), S / 10);
    chunks.retainAll(BlockCensus.committed(cluster));
    if (report != null && cluster.servers().stream().allMatch(ServerMachine::servesAllDisks)) {
      new BlockCensus(cluster.servers(), chunks).verify(report.tolerance());
    }
  }

  /** Returns why a cluster without faults is not yet as healthy as its hardware allows, or null. */
  @Nullable String unsettled() {
    HealthReport report = auditor.runJob((fs, _) -> fs.admin().health(), 60 * S);
    if (report == null) {
      return "no health report";
    }
    for (HealthReason reason : report.reasons()) {
      if (reason.severity() == HealthReason.Severity.ERROR || TRANSIENT.contains(reason.code())) {
        return reason.toString();
      }
    }
    Set<Chunk> chunks = BlockCensus.committed(cluster);
    BlockCensus census = new BlockCensus(cluster.servers(), chunks);
    census.verify(report.tolerance());
    try (ReadTxn txn = cluster.newest().store().read()) {
      if (BackupPins.narrowChunks(SnapshotView.tables(txn)) > 0) {
        return null; // they keep their code, which may tolerate less
      }
    }
    for (Unit unit : List.of(Unit.DISK, Unit.DOMAIN)) {
      int best =
          policies.stream()
              .mapToInt(policy -> bestTolerance(policy, unit, census.disks(policy)))
              .min()
              .orElseThrow();
      if (unit == Unit.DOMAIN) { // each master has a machine of its own
        best = Math.min(best, report.tolerance().masters());
      }
      if (!chunks.isEmpty() && unit.tolerated(report.tolerance()) < best) {
        return "%s, but an even spread tolerates %s of unit %s".formatted(report, best, unit);
      }
    }
    return null;
  }

  /**
   * Distributes the blocks over the units round-robin, and counts the fullest units that may fail.
   */
  private static int bestTolerance(Policy policy, Unit unit, List<Disk> disks) {
    List<Long> sizes =
        disks.stream()
            .collect(Collectors.groupingBy(unit::of, Collectors.counting()))
            .values()
            .stream()
            .sorted(Comparator.reverseOrder())
            .toList();
    int[] blocks = new int[sizes.size()];
    for (int i = 0, left = Math.min(policy.width(), disks.size());
        left > 0;
        i = (i + 1) % blocks.length) {
      if (blocks[i] < sizes.get(i)) {
        blocks[i]++;
        left--;
      }
    }
    for (int i = 1; i < blocks.length; i++) {
      blocks[i] += blocks[i - 1];
    }
    return (int) Arrays.stream(blocks).filter(lost -> lost <= policy.m()).count();
  }

  /**
   * Takes as many hosts or domains out of a settled cluster as health allows, but at least one. If
   * health or risk called that loss harmless, every file must be read. Then checks the health of
   * the degraded cluster, and brings the hosts back.
   */
  void drill(Workload reader) {
    Unit unit = random.nextBoolean() ? Unit.HOST : Unit.DOMAIN;
    int tolerated = unit.tolerated(require((fs, _) -> fs.admin().health()).tolerance());
    BlockCensus census = new BlockCensus(cluster.servers(), BlockCensus.committed(cluster));
    List<String> names = new ArrayList<>(census.names(unit));
    Collections.shuffle(names, random);
    List<String> lostNames = names.subList(0, Math.max(1, tolerated));
    List<Disk> lost =
        census.disks().stream().filter(disk -> lostNames.contains(unit.of(disk))).toList();
    long[] ids = lost.stream().mapToLong(Disk::id).toArray();
    boolean harmless =
        require((fs, _) -> fs.admin().risk(ids, RiskPage.Cursor.START)).files().isEmpty();
    if (tolerated > 0 && !harmless) {
      throw new Violation("Health and risk disagree on the loss of " + lostNames);
    }
    List<ServerMachine> victims =
        cluster.servers().stream()
            .filter(server -> lost.stream().anyMatch(disk -> disk.host().equals(server.name())))
            .toList();
    boolean closePorts = cluster.servers().size() > 1 && random.nextInt(3) == 0;
    scheduler.note("DRILL: " + lostNames + (closePorts ? " unreachable" : " off"));
    victims.forEach(
        closePorts ? server -> server.portClosed(true) : server -> server.crash(true, -1));
    if (harmless) {
      List<String> unreadable = require(reader::unreadable);
      if (!unreadable.isEmpty()) {
        throw new Violation(
            "A loss that was called harmless is not: %s need %s".formatted(unreadable, lostNames));
      }
    }
    String code = closePorts ? "SERVER_UNREACHABLE" : "SERVER_DOWN";
    checkDegraded(victims, code);
    requireWritable(victims, code);
    cluster.clearFaults();
    victims.forEach(Machine::start);
    scheduler.runUntil(scheduler.nowNs() + 5 * S);
  }

  private void checkDegraded(List<ServerMachine> victims, String expectedCode) {
    scheduler.runUntil(scheduler.nowNs() + DETECTION_NS);
    Set<Chunk> chunks = BlockCensus.committed(cluster);
    HealthReport report = require((fs, _) -> fs.admin().health());
    chunks.retainAll(BlockCensus.committed(cluster));
    if (report.reasons().stream().noneMatch(reason -> reason.code().equals(expectedCode))) {
      throw new Violation("Health does not report " + expectedCode + ": " + report);
    }
    List<ServerMachine> survivors =
        cluster.servers().stream().filter(server -> !victims.contains(server)).toList();
    BlockCensus census = new BlockCensus(survivors, chunks);
    census.verify(report.tolerance());
    if (!census.unreadable(_ -> false).isEmpty()
        && report.verdict() != HealthReason.Severity.ERROR) {
      throw new Violation("Data is unreadable, but health is not ERROR: " + report);
    }
  }

  /** With a quorum and two reachable disks, a put completes and health accounts for its chunk. */
  private void requireWritable(List<ServerMachine> victims, String expectedCode) {
    List<ServerMachine> survivors =
        cluster.servers().stream().filter(server -> !victims.contains(server)).toList();
    Policy policy = policies.get(random.nextInt(policies.size()));
    int disks = new BlockCensus(survivors, Set.of()).disks(policy).size();
    if (disks < 2) {
      return;
    }
    byte[] content = Content.of(0, 1 + random.nextInt(300_000));
    Attr file = auditor.runJob((fs, _) -> put(fs, policy, content), 120 * S);
    if (file == null) {
      throw new Violation(
          "A put under " + policy + " fails although " + disks + " disks are reachable");
    }
    for (ExtentReply.Chunk chunk :
        require((fs, _) ->
                fs.internal()
                    .extents(
                        new ExtentRequest.GetExtents(
                            file.inode(), ExtentCommand.LATEST, 0, content.length, 100, 0)))
            .chunks()) {
      Policy used = Policy.parse(chunk.policy());
      if (used.ssd() != policy.ssd()) {
        throw new Violation(used + " stands in for " + policy + " of the other device class");
      }
      if (!used.equals(policy) && used.m() != Math.min(policy.m(), disks - 1)) {
        throw new Violation(used + " stands in for " + policy + " on " + disks + " disks");
      }
      for (int i = 0; i < used.width() && !used.equals(policy); i++) {
        if (BlockLayout.blockLength(used, content.length, i) > 0
            && !chunk.place().blocks().get(i).reachable()) {
          throw new Violation("A new chunk of " + used + " lacks block " + i);
        }
      }
    }
    checkDegraded(victims, expectedCode);
    if (takesSnapshots) { // which then keep a chunk that may have a narrow code
      require((fs, world) -> cluster.snapshots().create(fs, world, ""));
      require(cluster.backups()::backUp);
    }
    require((fs, _) -> {
      try (FileReader reader = fs.reader(file.inode())) {
        ByteBuffer read = ByteBuffer.allocate(content.length);
        var _ = reader.read(0, read);
        if (!Arrays.equals(content, read.array())) {
          throw new Violation("A file that was written while hosts were down reads differently");
        }
      }
      fs.unlink(Attr.ROOT, "drill");
      return true;
    });
  }

  private static Attr put(AshlarFileSystem fs, Policy policy, byte[] content)
      throws AshlarException {
    try (FileWriter writer =
        fs.stage(Attr.ROOT, "drill", StageOptions.DEFAULT.withPolicy(policy.toString()))) {
      var _ = writer.write(ByteBuffer.wrap(content));
      return writer.commit();
    }
  }

  private <T> T require(AuditClient.Job<T> job) {
    T result = auditor.runJob(job, 600 * S);
    if (result == null) {
      throw new Violation("The cluster does not answer during a failure drill");
    }
    return result;
  }
}
