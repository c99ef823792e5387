package dev.ashlar.cluster.crash;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.faultfs.FaultFs;
import dev.ashlar.torture.faultfs.PowerCut;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Repeatedly cuts the power of one of three masters. After each cut another master is killed, so
 * that the quorum depends on the recovered one. {@code -Dashlar.rounds=N} sets the number of cuts.
 */
@Tag("slow")
final class MasterPowerCutTest {
  @TempDir Path dir;
  private final long seed = Seed.value();
  private final Random random = new Random(seed);
  private final Map<String, MasterProgram> running = new HashMap<>();
  private List<Peer> peers = List.of();

  @AfterEach
  void killAll() {
    running.values().forEach(MasterProgram::close);
  }

  private void start(String name, Path root) throws Exception {
    running.put(
        name, MasterProgram.start(name, root.resolve(name), peers, dir.resolve(name + ".log")));
  }

  private void kill(String name) {
    MasterProgram p = running.remove(name);
    assertTrue(p != null && p.runs(), name + " does not run any more");
    p.close();
  }

  @Test
  void acknowledgedChangesSurvivePowerCutsOfOneMaster() throws Exception {
    Optional<String> unavailable = FaultFs.unavailableReason();
    assumeTrue(unavailable.isEmpty(), () -> "skipped: " + unavailable.orElse(""));
    System.out.println("MasterPowerCutTest: seed " + seed);
    peers = List.of(Ports.peer("m1"), Ports.peer("m2"), Ports.peer("m3"));
    NameModel model = new NameModel(random);
    Path plain = Files.createDirectory(dir.resolve("plain"));
    try (FaultFs fs =
            FaultFs.mount(Files.createDirectory(dir.resolve("lower")), dir.resolve("mount"));
        NameClient client = new NameClient(peers.stream().map(Peer::clientAddress).toList())) {
      fs.startRecording();
      start("m1", plain);
      start("m2", fs.mountPoint());
      start("m3", plain);
      for (int round = 0; round < Integer.getInteger("ashlar.rounds", 6); round++) {
        model.work(client, 8);
        kill("m2");
        assertEquals(
            List.of(), new MasterStates(fs.stopRecording(), random).unsyncedVotes(), "votes");
        fs.powerCut(random.nextInt(3) == 0 ? PowerCut.LOSE_ALL : PowerCut.LOSE_SOME, random);
        Reboot.simulate(fs.lower().resolve("m2"));
        if (round % 2 == 0) {
          model.work(client, 4);
        }
        fs.powerOn();
        fs.startRecording();
        start("m2", fs.mountPoint());
        String other = random.nextBoolean() ? "m1" : "m3";
        kill(other);
        model.work(client, 4);
        start(other, plain);
        model.work(client, 2);
      }
      System.out.println("MasterPowerCutTest: " + model.steps().size() + " commands");
    } catch (Exception | AssertionError e) {
      throw new AssertionError("seed " + seed + "\n" + Files.readString(dir.resolve("m2.log")), e);
    }
  }
}
