package dev.ashlar.cluster.crash;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.cluster.crash.MasterStates.State;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.faultfs.FaultFs;
import dev.ashlar.torture.faultfs.Recording;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Records all file operations of a master while it changes its namespace, takes snapshots, is
 * killed and restarts. Then starts a master on each state that a crash could leave.
 *
 * <p>{@code -Dashlar.seed=N} repeats a run. {@code -Dashlar.rounds=N} sets the number of random
 * states per crash point in the slow test.
 */
@Tag("extended")
final class MasterCrashTest {
  private static final int COMMANDS = 14;

  /**
   * The number of masters checked in parallel. Each spends most of its time waiting for its
   * election.
   */
  private static final int PARALLELISM = 4;

  @TempDir Path dir;
  private final long seed = Seed.value();
  private final Random random = new Random(seed);
  private final NameModel model = new NameModel(random);

  @Test
  void recoversAtSampledCrashPoints() throws Exception {
    run(10, 1);
  }

  @Tag("slow")
  @Test
  void recoversAtEveryCrashPoint() throws Exception {
    run(Integer.MAX_VALUE, Integer.getInteger("ashlar.rounds", 1));
  }

  private void run(int maxPoints, int randomStates) throws Exception {
    Optional<String> unavailable = FaultFs.unavailableReason();
    assumeTrue(unavailable.isEmpty(), () -> "skipped: " + unavailable.orElse(""));
    Recording recording = record(Ports.peer("m1"));
    MasterStates states = new MasterStates(recording, random);
    assertEquals(List.of(), states.unsyncedVotes());
    List<Integer> points = states.points();
    boolean sampled = maxPoints < points.size();
    if (sampled) {
      Collections.shuffle(points, random);
      points = points.subList(0, maxPoints);
    }
    BlockingQueue<MasterCheck> idle = new ArrayBlockingQueue<>(PARALLELISM);
    Set<String> seen = ConcurrentHashMap.newKeySet();
    for (int i = 0; i < PARALLELISM; i++) {
      Path work = Files.createDirectories(dir.resolve("work").resolve("" + i));
      idle.add(new MasterCheck(work, Ports.peer("m1"), model, seen));
    }
    Queue<Throwable> failures = new ConcurrentLinkedQueue<>();
    int tried = 0;
    try (ExecutorService pool =
        Executors.newFixedThreadPool(
            PARALLELISM, Thread.ofPlatform().name("crash-check-", 0).factory())) {
      for (int point : points) {
        List<State> candidates = states.at(point, randomStates);
        for (State s :
            sampled ? List.of(candidates.get(random.nextInt(candidates.size()))) : candidates) {
          MasterCheck check = idle.take(); // returns, because every check has timeouts
          if (!failures.isEmpty()) {
            break;
          }
          tried++;
          pool.execute(() -> attempt(check, s, failures, idle));
        }
        if (!failures.isEmpty()) {
          break;
        }
      }
    }
    if (!failures.isEmpty()) {
      throw new AssertionError("seed " + seed, failures.peek());
    }
    System.out.printf(
        "crash points of a master, seed %d: %d changes, %d points, %d states, %d of them different%n",
        seed, recording.ops().size(), points.size(), tried, seen.size());
  }

  private static void attempt(
      MasterCheck check, State s, Queue<Throwable> failures, Queue<MasterCheck> idle) {
    try {
      check.run(s);
    } catch (Throwable e) { // rethrown on the test's thread
      failures.add(e);
    } finally {
      idle.add(check);
    }
  }

  private Recording record(Peer me) throws Exception {
    Path log = dir.resolve("log");
    try (FaultFs fs =
        FaultFs.mount(Files.createDirectory(dir.resolve("lower")), dir.resolve("mount"))) {
      fs.startRecording();
      NameModel.Clock clock = () -> fs.recorded().ops().size();
      Path masterDir = fs.mountPoint().resolve("m1");
      try (NameClient client = new NameClient(List.of(me.clientAddress()))) {
        try (MasterProgram _ = MasterProgram.start("m1", masterDir, List.of(me), log)) {
          steps(client, clock, COMMANDS);
          var _ = client.administer(new AdminRequest.WriteSnapshot());
          steps(client, clock, 2);
        }
        try (MasterProgram _ = MasterProgram.start("m1", masterDir, List.of(me), log)) {
          steps(client, clock, 3);
          var _ = client.administer(new AdminRequest.WriteSnapshot());
          steps(client, clock, 2);
        }
      } catch (Exception | AssertionError e) {
        throw new AssertionError("seed " + seed + "\n" + Files.readString(log), e);
      }
      return fs.stopRecording();
    }
  }

  private void steps(NameClient client, NameModel.Clock clock, int count) throws Exception {
    for (int i = 0; i < count; i++) {
      var _ = model.step(client, clock);
    }
  }
}
