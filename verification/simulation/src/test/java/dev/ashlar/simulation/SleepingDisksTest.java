package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.simulation.ServerMachine.DiskSlot;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The reference cluster with disks that spin down. All times are simulated. */
@Tag("slow")
class SleepingDisksTest {
  private static final long SECOND = Duration.ofSeconds(1).toNanos();
  private static final long MINUTE = 60 * SECOND;
  private static final byte[] CONTENT = Content.of(1, 500_000);

  private final Scheduler scheduler = new Scheduler(new Trace(null));
  private Cluster cluster;
  private AuditClient client;
  private List<SimDisk> disks;

  @BeforeEach
  void fallAsleep() {
    List<Hardware.Host> hosts =
        IntStream.rangeClosed(1, 3)
            .mapToObj(i -> "s" + i)
            .map(name -> new Hardware.Host(name, name, Collections.nCopies(5, 1L << 30), 1, false))
            .toList();
    List<Policy> policy = List.of(Policy.parse("rs-4-2-16k"));
    Plan plan = new Plan(3, 3, new Hardware(hosts), 0, policy, 0, false, List.of(), List.of());
    cluster =
        new Cluster(
            plan, scheduler, new Model(), new Workload.Counts(), ChunkServerConfig.Timing.DEFAULT);
    client = new AuditClient(cluster, scheduler);
    disks =
        cluster.servers().stream()
            .flatMap(server -> server.slots().stream())
            .filter(slot -> !slot.ssd())
            .map(DiskSlot::disk)
            .toList();
    cluster.start();
    pass(20 * SECOND);
    cluster.loads().forEach(load -> load.setPaused(true)); // a volume stays attached
    pass(20 * SECOND);
    assertNotNull(client.runJob((fs, _) -> put(fs, "old"), MINUTE));
    assertNotNull(
        client.runJob(
            (fs, _) ->
                fs.snapshots().create(fs.mkdirs("/d", 0755).inode(), "locked", Duration.ofDays(1)),
            MINUTE));
    pass(3 * MINUTE); // the archive has its first test
    for (int i = 0; i < disks.size(); i++) {
      disks.get(i).spinUpNs((8 + 2L * i) * SECOND);
    }
    awaitSleep();
  }

  private void awaitSleep() {
    for (int minutes = 0; !allAsleep(); minutes++) {
      assertTrue(minutes < 15, "The disks do not spin down");
      pass(MINUTE);
    }
  }

  private boolean allAsleep() {
    return disks.stream().allMatch(disk -> disk.isAsleep(scheduler.nowNs()));
  }

  @AfterEach
  void stop() {
    cluster.machines().forEach(machine -> machine.crash(false, -1));
    client.end();
    scheduler.drain();
  }

  private void pass(long ns) {
    scheduler.runUntil(scheduler.nowNs() + ns);
  }

  private static boolean put(AshlarFileSystem fs, String name) throws AshlarException {
    try (FileWriter writer = fs.stage(Attr.ROOT, name, StageOptions.DEFAULT)) {
      var _ = writer.write(ByteBuffer.wrap(CONTENT));
      var _ = writer.commit();
    }
    return true;
  }

  private static byte[] get(AshlarFileSystem fs, String name) throws AshlarException {
    try (FileReader reader = fs.reader("/" + name)) {
      ByteBuffer content = ByteBuffer.allocate(CONTENT.length);
      var _ = reader.read(0, content);
      return content.array();
    }
  }

  /** Runs a job while another client collects the codes of health, and goes on for a minute. */
  private <T> T watching(Set<String> codes, AuditClient.Job<T> job, long limitNs) {
    ClientMachine watcher =
        cluster.auditor((fs, world) -> {
          while (true) {
            try {
              fs.admin().health().reasons().forEach(reason -> codes.add(reason.code()));
              world.pause(SECOND / 2);
            } catch (AshlarException e) {
              codes.add(e.toString());
            }
          }
        });
    watcher.start();
    T result = client.runJob(job, limitNs);
    pass(MINUTE);
    watcher.crash(false, -1);
    return result;
  }

  private Set<String> codes() {
    Set<String> codes = new TreeSet<>();
    assertNotNull(watching(codes, (_, _) -> true, SECOND));
    return codes;
  }

  /** Meanwhile signing keys change, the clock of locks is read, and the disks are compared. */
  @Test
  void idleClusterWakesNoDisk() {
    pass(11 * MINUTE); // sessions end
    awaitSleep();
    int spinUps = disks.stream().mapToInt(SimDisk::spinUps).sum();
    pass(25 * MINUTE);
    assertTrue(allAsleep());
    assertEquals(spinUps, disks.stream().mapToInt(SimDisk::spinUps).sum());
  }

  @Test
  void wakingDisksAreNoFault() {
    Set<String> before = codes();
    long bases = baseFiles();
    Set<String> codes = new TreeSet<>();
    assertArrayEquals(CONTENT, watching(codes, (fs, _) -> get(fs, "old"), 35 * SECOND));
    awaitSleep();
    assertNotNull(watching(codes, (fs, _) -> put(fs, "new"), 40 * SECOND));
    assertEquals(before, codes);
    assertEquals(bases, baseFiles(), "The archive has not moved");
  }

  /** Returns whether the disks have a change within this time after its acknowledgement. */
  private static AuditClient.Job<Boolean> isArchived(AuditClient.Job<?> change, long ns) {
    return (fs, world) -> {
      var _ = change.run(fs, world);
      long index = fs.admin().archive().appliedIndex();
      world.pause(ns);
      return Objects.requireNonNull(fs.admin().archive().state()).index() >= index;
    };
  }

  @Test
  void spinUpDelaysTheFirstChangeAndNotItsArchiving() {
    disks.forEach(disk -> disk.spinUpNs(28 * SECOND));
    assertEquals(
        true, client.runJob(isArchived((fs, _) -> fs.mkdirs("/e", 0755), 5 * SECOND), MINUTE));
    assertNotNull(client.runJob((fs, _) -> put(fs, "new"), 2 * SECOND), "All disks are awake");
  }

  @Test
  void hostWhoseDisksHangAfterARestDelaysNeitherAWriteNorTheArchive() {
    disks.forEach(disk -> disk.spinUpNs(1));
    disks.subList(0, 4).forEach(disk -> disk.faults().hangs = true);
    assertEquals(
        true, client.runJob(isArchived((fs, _) -> put(fs, "new"), 5 * SECOND), 20 * SECOND));
  }

  @Test
  void clientsGoOnIfNoDiskTakesTheArchiveAfterARest() {
    disks.forEach(disk -> disk.spinUpNs(1));
    cluster.servers().stream()
        .flatMap(server -> server.slots().stream())
        .forEach(slot -> slot.disk().faults().refusesArchive = true);
    assertNotNull(client.runJob((fs, _) -> put(fs, "new"), 8 * SECOND));
  }

  private long baseFiles() {
    return disks.stream()
        .flatMap(disk -> disk.archive().keySet().stream())
        .filter(name -> name.contains("base"))
        .mapToLong(String::hashCode)
        .sum();
  }

  /** No probe has found these disks before the write. */
  @Test
  void minorityThatHangsAfterARestDelaysNoWriteAndIsNamed() {
    disks.forEach(disk -> disk.spinUpNs(1));
    List.of(0, 1, 4, 5, 8).forEach(i -> disks.get(i).faults().hangs = true);
    Set<String> codes = new TreeSet<>();
    assertNotNull(watching(codes, (fs, _) -> put(fs, "new"), 15 * SECOND));
    assertTrue(codes.contains("DISK_UNRESPONSIVE"), codes::toString);
  }
}
