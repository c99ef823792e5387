package dev.ashlar.cluster.crash;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.protocol.message.AdminRequest;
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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Injects read errors while a master starts. Unless it can recover the data from another file, it
 * must exit with a one-line error and change nothing, so that it starts once the disk works again.
 * The store is not tested: it is memory-mapped, so an unreadable page kills the process.
 */
@Tag("slow")
final class MasterReadErrorTest {
  private static final String SNAPSHOT = ".*/snapshot\\.[0-9_]+";

  @TempDir Path dir;
  private final long seed = Seed.value();
  private List<Peer> peers = List.of();

  @Test
  void unreadableFileStopsTheStartAndChangesNothing() throws Exception {
    Optional<String> unavailable = FaultFs.unavailableReason();
    assumeTrue(unavailable.isEmpty(), () -> "skipped: " + unavailable.orElse(""));
    System.out.println("MasterReadErrorTest: seed " + seed);
    peers = List.of(Ports.peer("m1"));
    NameModel model = new NameModel(new Random(seed));
    Path log = dir.resolve("log");
    try (FaultFs fs =
            FaultFs.mount(Files.createDirectory(dir.resolve("lower")), dir.resolve("mount"));
        NameClient client = new NameClient(List.of(peers.getFirst().clientAddress()))) {
      try (MasterProgram _ = start(fs, log)) {
        model.work(client, 4);
      }
      try (MasterProgram _ = start(fs, log)) {
        model.work(client, 4);
        var _ = client.administer(new AdminRequest.WriteSnapshot());
        model.work(client, 4);
      }
      MasterProgram.cutLog(fs.mountPoint());

      makeUnreadable(fs, SNAPSHOT);
      try (MasterProgram _ = start(fs, log)) { // starts from its store, and takes a new snapshot
        model.work(client, 4);
        var _ = client.administer(new AdminRequest.WriteSnapshot());
      }

      Reboot.simulate(fs.mountPoint());
      Files.delete(fs.mountPoint().resolve("live/synced")); // makes the store untrusted
      for (String files :
          List.of(
              "identity.properties",
              "promises",
              ".*/raft-meta",
              ".*/raft-meta\\.conf",
              ".*/log_.*",
              SNAPSHOT)) {
        assertRefusesToStart(fs, files);
      }

      fs.heal();
      try (MasterProgram _ = start(fs, log)) {
        assertEquals(model.after(model.steps().size()), client.names());
        model.work(client, 4);
      }
    } catch (Exception | AssertionError e) {
      throw new AssertionError("seed " + seed + "\n" + Files.readString(log), e);
    }
  }

  private void assertRefusesToStart(FaultFs fs, String files) throws Exception {
    Path log = Files.createTempFile(dir, "refusal", "");
    fs.heal();
    String before = MasterCheck.digest(fs.lower(), false);
    makeUnreadable(fs, files);
    try (MasterProgram master = start(fs, log)) {
      Await.until(
          "the master exits because it cannot read " + files,
          Duration.ofMinutes(1),
          () -> !master.runs());
    }
    assertEquals(before, MasterCheck.digest(fs.lower(), false), files);
    List<String> errors =
        Files.readAllLines(log).stream().filter(line -> line.startsWith("ashlar")).toList();
    assertEquals(1, errors.size(), () -> files + ": " + errors);
    assertTrue(errors.getFirst().contains("Input/output error"), () -> files + ": " + errors);
  }

  private static void makeUnreadable(FaultFs fs, String files) {
    fs.inject(Fault.errors(Fault.Action.READ).at(file -> file.matches(files)));
  }

  private MasterProgram start(FaultFs fs, Path log) throws Exception {
    return MasterProgram.start("m1", fs.mountPoint(), peers, log);
  }
}
