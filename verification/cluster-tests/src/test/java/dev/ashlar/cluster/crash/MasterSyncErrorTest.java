package dev.ashlar.cluster.crash;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import dev.ashlar.torture.faultfs.Fault;
import dev.ashlar.torture.faultfs.FaultFs;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Injects sync errors into a master's log and store. The master exits, and the page cache may still
 * hold data that never reached the disk. The next process must make that data durable before
 * relying on it.
 */
@Tag("extended")
final class MasterSyncErrorTest {
  @TempDir Path dir;
  private final long seed = Seed.value();
  private List<Peer> peers = List.of();

  @Test
  void dataReadAfterAFailedSyncSurvivesCacheLoss() throws Exception {
    failedSync(false);
  }

  /** The unsynced entry was never acknowledged, so the master can continue without it. */
  @Test
  @Tag("slow")
  void failedSyncIsNotAcknowledged() throws Exception {
    failedSync(true);
  }

  /**
   * Fails a sync of the log, and restarts the master.
   *
   * @param dropCaches whether the unsynced data is evicted from the page cache before the restart
   */
  private void failedSync(boolean dropCaches) throws Exception {
    Optional<String> unavailable = FaultFs.unavailableReason();
    assumeTrue(unavailable.isEmpty(), () -> "skipped: " + unavailable.orElse(""));
    System.out.println("MasterSyncErrorTest: seed " + seed);
    peers = List.of(Ports.peer("m1"));
    NameModel model = new NameModel(new Random(seed));
    try (FaultFs fs =
            FaultFs.mount(Files.createDirectory(dir.resolve("lower")), dir.resolve("mount"));
        NameClient client = new NameClient(List.of(peers.getFirst().clientAddress()))) {
      try (MasterProgram _ = start(fs)) {
        model.work(client, 4);
      }
      try (MasterProgram master = start(fs)) { // reads its log into the page cache
        model.work(client, 4);
        fs.inject(
            Fault.errors(Fault.Action.SYNC).at(file -> file.contains("log_inprogress")).times(1));
        FutureTask<?> command = new FutureTask<>(() -> model.step(client, () -> 0));
        Thread.ofPlatform().name("command").start(command);
        Await.until(
            "the master exits after the failed sync", Duration.ofMinutes(1), () -> !master.runs());
        if (dropCaches) {
          fs.dropCaches();
        }
        try (MasterProgram _ = start(fs)) {
          var _ = command.get(); // retried until one of the processes commits it
          model.work(client, 4);
        }
      }
      fs.dropCaches();
      try (MasterProgram _ = start(fs)) {
        model.work(client, 4);
      }
    } catch (Exception | AssertionError e) {
      throw new AssertionError("seed " + seed + "\n" + Files.readString(dir.resolve("log")), e);
    }
  }

  /**
   * The store is synced only at shutdown, so the master can rebuild it from its log, which is
   * always synced.
   */
  @Test
  @Tag("slow")
  void aStoreThatCouldNotBeSyncedIsNotUsedAgain() throws Exception {
    Optional<String> unavailable = FaultFs.unavailableReason();
    assumeTrue(unavailable.isEmpty(), () -> "skipped: " + unavailable.orElse(""));
    System.out.println("MasterSyncErrorTest: seed " + seed);
    peers = List.of(Ports.peer("m1"));
    NameModel model = new NameModel(new Random(seed));
    try (FaultFs fs =
            FaultFs.mount(Files.createDirectory(dir.resolve("lower")), dir.resolve("mount"));
        NameClient client = new NameClient(List.of(peers.getFirst().clientAddress()))) {
      try (MasterProgram master = start(fs)) {
        for (int i = 0; i < 8; i++) {
          model.work(client, 4);
        }
        master.stop();
      }
      try (MasterProgram master = start(fs)) { // reuses free pages, so the file does not grow
        model.work(client, 4);
        fs.inject(
            Fault.errors(Fault.Action.SYNC).at(file -> file.endsWith("live/data.mdb")).times(1));
        master.stop();
      }
      try (MasterProgram _ = start(fs)) {
        assertEquals(model.after(model.steps().size()), client.names());
        fs.dropCaches();
        model.work(client, 4);
      }
    } catch (Exception | AssertionError e) {
      throw new AssertionError("seed " + seed + "\n" + Files.readString(dir.resolve("log")), e);
    }
  }

  /** The promises are in a separate small file, which is synced periodically. */
  @Test
  @Tag("slow")
  void aMasterThatCannotSyncItsPromisesStops() throws Exception {
    Optional<String> unavailable = FaultFs.unavailableReason();
    assumeTrue(unavailable.isEmpty(), () -> "skipped: " + unavailable.orElse(""));
    peers = List.of(Ports.peer("m1"));
    NameModel model = new NameModel(new Random(seed));
    try (FaultFs fs =
            FaultFs.mount(Files.createDirectory(dir.resolve("lower")), dir.resolve("mount"));
        NameClient client = new NameClient(List.of(peers.getFirst().clientAddress()))) {
      try (MasterProgram master = start(fs)) {
        model.work(client, 4);
        fs.inject(Fault.errors(Fault.Action.SYNC).at(file -> file.endsWith("promises")).times(1));
        FutureTask<?> command = new FutureTask<>(() -> model.step(client, () -> 0));
        Thread.ofPlatform().name("command").start(command);
        Await.until("the master exits", Duration.ofMinutes(1), () -> !master.runs());
        try (MasterProgram _ = start(fs)) {
          var _ = command.get();
          model.work(client, 4);
        }
      }
    }
  }

  private MasterProgram start(FaultFs fs) throws Exception {
    return MasterProgram.start("m1", fs.mountPoint(), peers, dir.resolve("log"));
  }
}
