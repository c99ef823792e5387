package dev.ashlar.simulation;

import dev.ashlar.cli.fill.SpacePromise;
import dev.ashlar.cli.fill.UsedData;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.simulation.ServerMachine.DiskSlot;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/**
 * The steps of a run that starts with a used cluster. It writes the {@link UsedData} before the
 * rounds, and checks the {@link SpacePromise} after them, with the loss of a disk, an SSD or a
 * host.
 */
final class UsedStart {
  private static final long S = 1_000_000_000L;
  private static final long STEP_LIMIT_NS = TimeUnit.HOURS.toNanos(1);

  /** Enough for the leader to declare a silent server down. */
  private static final long VERDICT_NS = 60 * S;

  private final Cluster cluster;
  private final Scheduler scheduler;
  private final AuditClient auditor;
  private final Plan plan;
  private final Random random;

  private interface Step<T> {
    T run(AshlarFileSystem fs, SimWorld world) throws IOException;
  }

  private interface Check {
    void run() throws IOException;
  }

  UsedStart(Cluster cluster, Scheduler scheduler, AuditClient auditor, Plan plan) {
    this.cluster = cluster;
    this.scheduler = scheduler;
    this.auditor = auditor;
    this.plan = plan;
    random = new Random(new SplittableRandom(~plan.seed()).nextLong());
  }

  /** The clients must be paused. */
  void prepare() {
    var _ =
        get(
            "be filled",
            (fs, world) -> {
              awaitAllDisks(fs, world);
              return UsedData.prepare(
                  fs,
                  world,
                  plan.seed(),
                  () -> {
                    DiskSlot slot = pick(slots(false));
                    scheduler.after(1, () -> cluster.destroyDisk(slot));
                    world.pause(S);
                    awaitAllDisks(fs, world);
                  });
            });
  }

  private void awaitAllDisks(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    while (true) {
      List<Long> up =
          fs.admin().status().disks().stream()
              .filter(disk -> disk.state().equals("up"))
              .map(ClusterStatus.Disk::id)
              .toList();
      if (cluster.servers().stream()
          .flatMap(server -> server.slots().stream())
          .allMatch(slot -> up.contains(slot.disk().disk()))) {
        return;
      }
      world.pause(S);
    }
  }

  /** Reads the data, and deletes as much of it as the workloads have added. */
  void verifyAndMakeRoom() {
    UsedData data = get("open its data", UsedData::open);
    check("read its data", data::verify);
    check("delete files", () -> data.shrinkTo(UsedData.PERCENT));
  }

  /** Needs a healthy, idle cluster, and leaves one. */
  void checkPromise() {
    SpacePromise promise =
        get("be filled further", (fs, world) -> new SpacePromise(UsedData.open(fs, world)));
    boolean ssd = plan.hasSsds() && random.nextInt(3) == 0;
    boolean wholeHost = !ssd && random.nextBoolean();
    ServerMachine host = pick(cluster.servers());
    List<DiskSlot> lost = wholeHost ? host.slots() : List.of(pick(slots(ssd)));
    long[] ids = lost.stream().mapToLong(slot -> slot.disk().disk()).toArray();
    check("forecast a loss", () -> promise.expectLoss(ids));
    Runnable repair = wholeHost ? stopHost(host) : killDisk(lost.getFirst());
    scheduler.runUntil(scheduler.nowNs() + VERDICT_NS);
    check("keep the clients' space", promise::checkDuringFailure);
    var _ = get("write under every policy", (fs, _) -> writeUnderEachPolicy(fs));
    scheduler.note("PROMISE: the hardware is repaired");
    repair.run();
    scheduler.runUntil(scheduler.nowNs() + S);
    var _ =
        get(
            "recover",
            (fs, world) -> {
              awaitAllDisks(fs, world);
              promise.checkRecovery();
              return true;
            });
  }

  /** Returns the repair. */
  private Runnable killDisk(DiskSlot slot) {
    scheduler.note("PROMISE: disk " + DiskName.id(slot.disk().disk()) + " dies");
    SimDisk.Faults faults = cluster.damage(slot);
    faults.failReads = true;
    faults.failWrites = true;
    faults.failSync = true;
    faults.failIndexReads = true;
    return () -> cluster.destroyDisk(slot);
  }

  /** Returns the repair. */
  private Runnable stopHost(ServerMachine host) {
    scheduler.note("PROMISE: host " + host.name() + " stays away");
    host.crash(true, -1);
    return host::start;
  }

  /** A small synced write goes to a journal, which is on the SSDs if there are any. */
  private boolean writeUnderEachPolicy(AshlarFileSystem fs) throws AshlarException {
    for (Policy policy : plan.policies()) {
      long disks =
          fs.admin().status().disks().stream()
              .filter(disk -> disk.state().equals("up"))
              .filter(d -> slots(policy.ssd()).stream().anyMatch(s -> s.disk().disk() == d.id()))
              .count();
      if (disks >= 2) { // random SSDs may all be on the missing host
        FileHandle file = fs.create(Attr.ROOT, "promise", 0644, true, policy.toString());
        var _ = fs.write(file, 0, ByteBuffer.wrap(Content.of(plan.seed(), 4_096)));
        fs.force(file);
        fs.release(file);
        fs.unlink(Attr.ROOT, "promise");
      }
    }
    return true;
  }

  private List<DiskSlot> slots(boolean ssd) {
    return cluster.servers().stream()
        .flatMap(server -> server.slots().stream())
        .filter(slot -> slot.ssd() == ssd)
        .toList();
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private void check(String action, Check check) {
    var _ =
        get(
            action,
            (_, _) -> {
              check.run();
              return true;
            });
  }

  private <T> T get(String action, Step<T> step) {
    String failure = "A used cluster fails to " + action;
    T result =
        auditor.runJob(
            (fs, world) -> {
              try {
                return step.run(fs, world);
              } catch (IOException | AssertionError e) {
                throw new Violation(failure + ": " + e.getMessage(), e);
              }
            },
            STEP_LIMIT_NS);
    if (result == null) {
      throw new Violation(failure + " within an hour");
    }
    return result;
  }
}
