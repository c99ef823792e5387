package dev.ashlar.torture;

import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.fill.UsedData;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.torture.faultfs.FaultFs;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** One torture run: starts a cluster and a workload, injects faults, and reports the verdict. */
public final class Torture {
  private static final long CLEAN_UP_S = 60;

  private final ServerCommandFactory program;
  private final Path dir;
  private final int port;
  private final Terminal terminal;
  private final PrintStream out;
  private final CountDownLatch done = new CountDownLatch(1);

  /**
   * @param dir an empty or missing directory
   * @param port the first of about 20 loopback ports, used only without network namespaces
   */
  public Torture(ServerCommandFactory program, Path dir, int port, Terminal terminal) {
    this.program = program;
    this.dir = dir;
    this.port = port;
    this.terminal = terminal;
    this.out = terminal.out();
  }

  /**
   * Runs at least one round, and more until the time is up. If {@code exceedTolerance}, it ends
   * with more failures than the policy tolerates.
   *
   * @return whether all checks passed; a violation is printed
   */
  public boolean run(long seed, Duration time, boolean exceedTolerance) throws IOException {
    Plan plan = Plan.of(seed);
    return run(
        plan,
        (cluster, workload, health, random) ->
            faults(cluster, plan, workload, health, random, time, exceedTolerance));
  }

  /** Tests each ailment at least once, and all of them again until the time is up. */
  boolean runAilments(long seed, Duration time, List<DiskAilment> ailments) throws IOException {
    Optional<String> noLayer = FaultFs.unavailableReason();
    if (noLayer.isPresent()) {
      throw new IOException("Ailing disks need the fault-injecting file system: " + noLayer.get());
    }
    return run(
        Plan.forAilments(seed),
        (cluster, workload, health, random) -> {
          workload.allowOnly(Set.of(ErrorCode.CONFLICT)); // a write whose disks were replaced
          AilmentRounds rounds = new AilmentRounds(cluster, workload, health, random, out);
          long startNs = System.nanoTime();
          do {
            for (DiskAilment ailment : ailments) {
              rounds.run(ailment);
            }
          } while (System.nanoTime() - startNs < time.toNanos());
          stopAndVerify(workload, health);
          rounds.requireNoFindings();
        });
  }

  /** The faults and checks of a run, on a cluster whose workload has started. */
  private interface Scenario {
    void run(TortureCluster cluster, Workload workload, Health health, Random random)
        throws Exception;
  }

  private boolean run(Plan plan, Scenario scenario) throws IOException {
    long seed = plan.seed();
    Optional<String> noLayer = FaultFs.unavailableReason();
    out.println("seed " + seed + ": " + plan);
    out.println(
        "disks: "
            + noLayer
                .map(reason -> "plain directories, no disk fault injection: " + reason)
                .orElse("on a fault-injecting file system"));
    Files.createDirectories(dir);
    Thread hook = cleanUpOnSignal();
    Runtime.getRuntime().addShutdownHook(hook);
    try (Network network = network(plan)) {
      out.println("network: " + network.description());
      try (TortureCluster cluster = TortureCluster.create(dir, network, program, plan, noLayer)) {
        return runAndReport(seed, () -> startAndRun(cluster, plan, scenario), cluster);
      }
    } finally {
      done.countDown();
    }
  }

  /** Returns a shutdown hook that waits until processes, mounts and namespaces are cleaned up. */
  private Thread cleanUpOnSignal() {
    Thread main = Thread.currentThread();
    return new Thread(
        () -> {
          if (done.getCount() > 0) {
            main.interrupt();
            try {
              var _ = done.await(CLEAN_UP_S, TimeUnit.SECONDS);
            } catch (InterruptedException e) {
              Thread.currentThread().interrupt();
            }
          }
        },
        "torture-clean-up");
  }

  private interface Run {
    void run() throws Exception;
  }

  private boolean runAndReport(long seed, Run run, TortureCluster cluster) {
    try {
      run.run();
      out.println("nothing was violated, seed " + seed);
      return true;
    } catch (InterruptedException e) {
      out.println("interrupted, seed " + seed);
      return false;
    } catch (Exception | AssertionError e) {
      out.println("VIOLATED, seed " + seed + ": " + e.getMessage());
      e.printStackTrace(out);
      cluster.all().stream().filter(m -> !m.running()).forEach(m -> out.print(m.logTail()));
      out.println("logs and disks are in " + dir);
      return false;
    } finally {
      var _ = Thread.interrupted(); // the clean-up must not be interrupted
      out.flush();
    }
  }

  private Network network(Plan plan) {
    int members = plan.masters() + plan.servers();
    try {
      return NamespaceNetwork.create(members, (int) ProcessHandle.current().pid());
    } catch (IOException e) {
      return new LoopbackNetwork(port, String.valueOf(e.getMessage()));
    }
  }

  private void startAndRun(TortureCluster cluster, Plan plan, Scenario scenario) throws Exception {
    Random random = new Random(plan.seed());
    cluster.start();
    int disks = TortureCluster.disks(cluster.servers());
    // The workload's clients have short deadlines, which the servers' start must not use up.
    try (AshlarFileSystem files = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
      Health health = new Health(files, terminal, disks);
      health.awaitFullRedundancy(() -> {});
      if (plan.used()) {
        new UsedStart(cluster, files, health, random, out).run(plan.seed());
      }
    }
    try (Workload workload = new Workload(cluster.address(), plan, random)) {
      Health health = new Health(workload.adminClient(), terminal, disks);
      workload.start();
      scenario.run(cluster, workload, health, random);
    }
  }

  private void stopAndVerify(Workload workload, Health health)
      throws IOException, InterruptedException {
    workload.stop();
    workload.verify();
    health.awaitFullRedundancy(() -> {});
    health.awaitClean(() -> {});
    out.println("all acknowledged data is intact and fully redundant");
  }

  private void faults(
      TortureCluster cluster,
      Plan plan,
      Workload workload,
      Health health,
      Random random,
      Duration time,
      boolean exceedTolerance)
      throws Exception {
    long startNs = System.nanoTime();
    FaultRounds rounds = new FaultRounds(cluster, plan, workload, health, random, out);
    do {
      rounds.run();
    } while (System.nanoTime() - startNs < time.toNanos());
    stopAndVerify(workload, health);
    if (plan.used()) {
      UsedData data = UsedData.open(workload.adminClient(), RealWorld.INSTANCE);
      data.verify();
      data.remove(); // the final phase knows only the workload's files
    }
    if (exceedTolerance) {
      BeyondTolerance end = new BeyondTolerance(cluster, plan, workload, health, random, out);
      end.stopTooMany();
      end.destroyTooMany();
      for (ServerProcess m : cluster.all()) {
        m.requireNoLoggedErrors();
      }
    }
    out.printf(
        Locale.ROOT,
        "%d rounds in %.1f minutes: %d operations, %d unknown outcomes, %d histories; %s%n",
        rounds.rounds(),
        (System.nanoTime() - startNs) / 60e9,
        workload.answered(),
        workload.unknown(),
        workload.histories(),
        rounds.counts());
  }
}
