package dev.ashlar.cluster;

import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import dev.ashlar.torture.StormWorker;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Kills random processes while clients change files. Every acknowledged operation must survive (P1,
 * P2 and P4 in CONSISTENCY.md).
 */
@Tag("slow")
class KillStormTest {
  private static final int MASTERS = 3;
  private static final int SERVERS = 6;
  private static final int TOLERATED = 2;
  private static final int WORKERS = 4;
  private static final long OPERATIONS_BETWEEN_KILLS = 30;

  /** Set the number of rounds with {@code -Dashlar.rounds=N}. */
  @Test
  void stormLosesNothing() throws Exception {
    int rounds = Integer.getInteger("ashlar.rounds", 20);
    Random random = Seed.random();
    try (LocalCluster cluster =
            LocalCluster.start(MASTERS, SERVERS, "rs-3-2", "--down-after", "6s");
        ExecutorService threads =
            Executors.newFixedThreadPool(
                WORKERS, Thread.ofPlatform().name("storm-", 0).factory())) {
      AtomicBoolean stop = new AtomicBoolean();
      AtomicLong completed = new AtomicLong();
      List<StormWorker> workers = new ArrayList<>();
      List<Future<?>> running = new ArrayList<>();
      for (int w = 0; w < WORKERS; w++) {
        StormWorker worker =
            new StormWorker(cluster.address(), "/w" + w, random.nextLong(), completed);
        workers.add(worker);
        running.add(
            threads.submit(() -> {
              while (!stop.get()) {
                worker.step();
              }
              return null;
            }));
      }
      try {
        for (int round = 0; round < rounds; round++) {
          killSome(cluster, random, round);
          awaitProgress(completed, running);
          cluster.up();
          awaitProgress(completed, running);
        }
      } catch (Throwable t) {
        t.addSuppressed(new AssertionError(cluster.logs()));
        throw t;
      } finally {
        stop.set(true);
      }
      for (Future<?> worker : running) {
        worker.get(120, TimeUnit.SECONDS);
      }
      cluster.awaitHealthy();
      for (StormWorker worker : workers) {
        worker.verifyAll();
      }
      System.out.println(
          "KillStormTest: "
              + rounds
              + " rounds, "
              + completed
              + " operations, "
              + workers.stream().mapToLong(StormWorker::unknown).sum()
              + " unknown outcomes");
      workers.forEach(StormWorker::close);
      awaitClean(cluster);
    }
  }

  /**
   * Waits until fsck is clean and all garbage is collected. A write that arrived after its file was
   * deleted is found only by the disk's next block report, which takes up to five minutes.
   */
  private static void awaitClean(LocalCluster cluster) {
    AtomicReference<String> last = new AtomicReference<>("");
    try {
      Await.until(
          "garbage is collected and fsck is clean",
          Duration.ofMinutes(6),
          () -> {
            Shell.Result fsck = cluster.run("fsck", "--verify");
            last.set(fsck.toString());
            return fsck.exit() == 0 && !fsck.out().contains("under way");
          });
    } catch (AssertionError e) {
      e.addSuppressed(new AssertionError(last.get() + cluster.logs()));
      throw e;
    }
  }

  /** Kills one master, or up to as many servers as the policy tolerates, or both. */
  private static void killSome(LocalCluster cluster, Random random, int round) {
    List<String> victims = new ArrayList<>();
    if (random.nextBoolean()) {
      victims.add("master-" + (1 + random.nextInt(MASTERS)));
    }
    int servers = random.nextInt(victims.isEmpty() ? 1 : 0, TOLERATED + 1);
    int first = random.nextInt(SERVERS);
    for (int s = 0; s < servers; s++) {
      victims.add("server-" + (1 + (first + s) % SERVERS));
    }
    System.out.println("KillStormTest: round " + round + " kills " + victims);
    victims.forEach(cluster::kill);
  }

  private static void awaitProgress(AtomicLong completed, List<Future<?>> running)
      throws IOException, InterruptedException, ExecutionException {
    long goal = completed.get() + OPERATIONS_BETWEEN_KILLS;
    Await.until(
        "clients make progress",
        Duration.ofSeconds(90),
        () -> {
          for (Future<?> worker : running) {
            rethrowFailure(worker);
          }
          return completed.get() >= goal;
        });
  }

  private static void rethrowFailure(Future<?> worker) throws InterruptedException {
    try {
      if (worker.isDone()) {
        worker.get(1, TimeUnit.SECONDS);
        throw new AssertionError("A worker stopped by itself");
      }
    } catch (ExecutionException e) {
      throw new AssertionError("A client saw an inconsistency: " + e.getCause(), e.getCause());
    } catch (TimeoutException e) {
      throw new AssertionError("Done but without a result", e);
    }
  }
}
