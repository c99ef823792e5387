package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.simulation.ServerMachine.DiskSlot;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Puts one disk, all disks of one server, or the disk of the leading master into a bad condition
 * under load. No request may fail or wait for over 15 s, no acknowledged byte may be lost, and
 * health must name these disks within a minute, and no others.
 */
final class DiskDrill {
  private static final long SECOND = 1_000_000_000L;
  private static final long LONGEST_REQUEST_NS = 15 * SECOND;
  private static final long NAMED_WITHIN_NS = 60 * SECOND;
  private static final long AFTER_NAMING_NS = 15 * SECOND;
  private static final String DIRECTORY = "disk-drill";
  private static final int FILES = 8;

  enum Condition {
    HANGS(faults -> faults.hangs = true, "DISK_UNRESPONSIVE", "SSD_UNRESPONSIVE"),
    SLOW(faults -> faults.slow = true, "DISK_SLOW"),
    READ_ERRORS(faults -> faults.failReads = true, "DISK_ERRORS", "DISK_FAILED"),
    READ_ONLY(faults -> faults.failWrites = true, "DISK_READ_ONLY"),
    /** Ends once health has named the disk, which must then return by itself. */
    FAILS_FOR_A_WHILE(faults -> faults.failSync = true, "DISK_READ_ONLY"),
    UNREADABLE_INDEX(faults -> faults.failIndexReads = true, "DISK_READ_ONLY", "DISK_FAILED"),
    /** The disk of the leading master's log. */
    SLOW_LEADER(_ -> {}, "MASTER_DISK_SLOW");

    @SuppressWarnings("ImmutableEnumChecker")
    private final Consumer<SimDisk.Faults> start;

    @SuppressWarnings("ImmutableEnumChecker")
    private final Set<String> codes;

    Condition(Consumer<SimDisk.Faults> start, String... codes) {
      this.start = start;
      this.codes = Set.of(codes);
    }
  }

  private final Cluster cluster;
  private final Scheduler scheduler;
  private final AuditClient auditor;
  private final List<Policy> policies;
  private final Condition condition;
  private final Random random;
  private final List<NameHistory> files = new ArrayList<>();
  private final NameHistory journaled = new NameHistory(path("journaled"));

  /** When each running request began, by its description. */
  private final Map<String, Long> running = new HashMap<>();

  private boolean stopping;
  private int threads;

  DiskDrill(
      Cluster cluster,
      Scheduler scheduler,
      AuditClient auditor,
      List<Policy> policies,
      Condition condition,
      long seed) {
    this.cluster = cluster;
    this.scheduler = scheduler;
    this.auditor = auditor;
    this.policies = policies;
    this.condition = condition;
    random = new Random(seed * 31 + condition.name().hashCode());
  }

  private static String path(String name) {
    return "/" + DIRECTORY + "/" + name;
  }

  /** Needs a healthy, idle cluster, and leaves the disks without faults. */
  void run() {
    ClientMachine client = cluster.auditor(this::work);
    client.start();
    pass(3 * SECOND);
    MasterMachine leader = leader();
    List<String> ids = begin(leader);
    scheduler.note("DISK DRILL: " + condition + " " + ids);

    long startNs = scheduler.nowNs();
    List<String> unnamed = new ArrayList<>(ids);
    while (!unnamed.isEmpty()) {
      pass(2 * SECOND);
      List<HealthReason> reasons = health().reasons();
      reasons.forEach(reason -> check(reason, ids, unnamed));
      if (scheduler.nowNs() - startNs > NAMED_WITHIN_NS) {
        throw violation("health does not name " + unnamed + ": " + reasons);
      }
    }
    if (condition == Condition.FAILS_FOR_A_WHILE) {
      cluster.clearFaults();
    }
    pass(AFTER_NAMING_NS);
    if (condition == Condition.SLOW_LEADER && leader.leads() && cluster.masters().size() > 2) {
      throw violation(leader.name() + " still leads");
    }
    if (condition == Condition.FAILS_FOR_A_WHILE) {
      awaitReturn(ids);
    }
    stopping = true;
    while (threads > 0) {
      pass(SECOND);
    }
    client.crash(false, -1);
    cluster.clearFaults();
    if (auditor.runJob((fs, _) -> readAndRemove(fs), 120 * SECOND) == null) {
      throw violation("its files cannot be read and removed");
    }
  }

  private MasterMachine leader() {
    return cluster.masters().stream()
        .filter(MasterMachine::leads)
        .findFirst()
        .orElseThrow(() -> violation("no master leads"));
  }

  /** Starts the condition, and returns the names that health must give. */
  private List<String> begin(MasterMachine leader) {
    if (condition == Condition.SLOW_LEADER) {
      leader.disk().slow = true;
      return List.of("Master " + leader.name());
    }
    List<DiskSlot> victims = victims();
    victims.forEach(slot -> condition.start.accept(cluster.damage(slot)));
    return victims.stream().map(slot -> DiskName.id(slot.disk().disk())).toList();
  }

  private void awaitReturn(List<String> ids) {
    long startNs = scheduler.nowNs();
    while (health().reasons().stream()
        .filter(r -> !r.code().equals("DISK_ERRORS_RECUR")) // stays until it is cleared
        .anyMatch(
            r -> r.code().startsWith("DISK_") && ids.stream().anyMatch(r.message()::contains))) {
      pass(2 * SECOND);
      if (scheduler.nowNs() - startNs > NAMED_WITHIN_NS) {
        throw violation(ids + " is not back in service: " + health().reasons());
      }
    }
  }

  /** A whole server is taken only if the data can do without it, and most disks are elsewhere. */
  private List<DiskSlot> victims() {
    List<ServerMachine> servers = cluster.servers();
    List<DiskSlot> all = servers.stream().flatMap(server -> server.slots().stream()).toList();
    List<DiskSlot> slots = servers.get(random.nextInt(servers.size())).slots();
    boolean minority =
        Stream.of(false, true)
            .allMatch(ssd ->
                2 * slots.stream().filter(slot -> slot.ssd() == ssd).count()
                    < Math.max(1, all.stream().filter(slot -> slot.ssd() == ssd).count()));
    return minority && health().tolerance().hosts() > 0 && random.nextInt(3) == 0
        ? slots
        : List.of(slots.get(random.nextInt(slots.size())));
  }

  private void check(HealthReason reason, List<String> victims, List<String> unnamed) {
    if (condition.codes.contains(reason.code())) {
      if (victims.stream().noneMatch(reason.message()::contains)) {
        throw violation("health blames another disk: " + reason);
      }
      unnamed.removeIf(reason.message()::contains);
    } else if (reason.severity() == HealthReason.Severity.ERROR) {
      throw violation("health reports " + reason);
    }
  }

  private HealthReport health() {
    HealthReport report = auditor.runJob((fs, _) -> fs.admin().health(), LONGEST_REQUEST_NS);
    if (report == null) {
      throw violation("there is no health report");
    }
    return report;
  }

  private void pass(long ns) {
    scheduler.runUntil(scheduler.nowNs() + ns);
    running.forEach(this::requireTimely);
  }

  private void requireTimely(String request, long startNs) {
    long ns = scheduler.nowNs() - startNs;
    if (ns > LONGEST_REQUEST_NS) {
      throw violation(String.format(Locale.ROOT, "%s has waited %.1f s", request, ns / 1e9));
    }
  }

  private Violation violation(String problem) {
    return new Violation("In the disk drill " + condition + ", " + problem);
  }

  private void work(AshlarFileSystem fs, SimWorld world) {
    try {
      long directory = fs.mkdirs("/" + DIRECTORY, 0755).inode();
      for (int i = 0; i < FILES; i++) {
        files.add(new NameHistory(path("f" + i)));
        put(fs, directory, i);
      }
      FileHandle file = fs.create(directory, "journaled", 0644, true, "");
      fsync(fs, file);
      repeat("a put", 700, world, () -> put(fs, directory, random.nextInt(FILES / 2)));
      repeat("a read", 300, world, () -> read(fs, files.get(random.nextInt(FILES))));
      repeat("an fsync", 200, world, () -> fsync(fs, file));
      repeat("a read of a journal", 4_000, world, () -> read(fs, journaled));
    } catch (AshlarException e) {
      throw violation("a healthy cluster fails: " + e.getMessage());
    }
  }

  private void repeat(String request, int pauseMs, SimWorld world, Workload.Change step) {
    threads++;
    world.startLight(
        "drill",
        () -> {
          while (!stopping) {
            long startNs = scheduler.nowNs();
            running.put(request, startNs);
            try {
              step.make();
            } catch (AshlarException e) {
              throw violation(request + " fails: " + e.code() + " " + e.getMessage());
            }
            running.remove(request);
            requireTimely(request, startNs);
            world.pause(random.nextInt(2 * pauseMs) * 1_000_000L);
          }
          threads--;
        });
  }

  private void put(AshlarFileSystem fs, long directory, int index) throws AshlarException {
    byte[] content = Content.of(random.nextLong(), 1 + random.nextInt(150_000));
    String policy = policies.get(index % policies.size()).toString();
    int version = files.get(index).begin(content, scheduler.nowNs());
    try (FileWriter writer =
        fs.stage(directory, "f" + index, StageOptions.DEFAULT.withPolicy(policy))) {
      var _ = writer.write(ByteBuffer.wrap(content));
      var _ = writer.commit();
    }
    files.get(index).done(version, scheduler.nowNs());
  }

  private void fsync(AshlarFileSystem fs, FileHandle file) throws AshlarException {
    byte[] content = Content.of(random.nextLong(), 4_096);
    int version = journaled.begin(content, scheduler.nowNs());
    fs.write(file, 0, ByteBuffer.wrap(content));
    fs.force(file);
    journaled.done(version, scheduler.nowNs());
  }

  private void read(AshlarFileSystem fs, NameHistory file) throws AshlarException {
    long startNs = scheduler.nowNs();
    try (FileReader reader = fs.reader(file.path())) {
      ByteBuffer content = ByteBuffer.allocate(Math.toIntExact(reader.size()));
      var _ = reader.read(0, content);
      file.read(content.array(), startNs, scheduler.nowNs(), "the disk drill");
    }
  }

  private boolean readAndRemove(AshlarFileSystem fs) throws AshlarException {
    long directory = fs.resolve("/" + DIRECTORY).attr().inode();
    for (NameHistory file : Stream.concat(files.stream(), Stream.of(journaled)).toList()) {
      read(fs, file);
      fs.unlink(directory, file.path().substring(path("").length()));
    }
    fs.rmdir(Attr.ROOT, DIRECTORY);
    return true;
  }
}
