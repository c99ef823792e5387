package dev.ashlar.cluster.crash;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.cluster.crash.MasterStates.State;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import dev.ashlar.torture.faultfs.FaultFs;
import dev.ashlar.torture.faultfs.Op;
import dev.ashlar.torture.faultfs.Recording;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Records all file operations of a follower while it installs its leader's snapshot and increments.
 * Then restarts the follower on states that a crash could leave. {@code -Dashlar.rounds=N} sets the
 * number of crash points, which the seed chooses.
 */
@Tag("slow")
final class SnapshotCrashTest {
  private static final String FOLLOWER = "m2";
  private static final List<String> OTHERS = List.of("m1", "m3");
  private static final Duration LIMIT = Duration.ofMinutes(1);

  @TempDir Path dir;
  private final long seed = Seed.value();
  private final Random random = new Random(seed);
  private final NameModel model = new NameModel(random);
  private final List<String> fatal = Collections.synchronizedList(new ArrayList<>());
  private final Map<String, MasterServer> running = new HashMap<>();
  private List<Peer> peers = List.of();
  private long logPreserved = 100_000;

  @AfterEach
  void stopAll() {
    running.values().forEach(MasterServer::close);
  }

  private MasterServer start(String name, Path root) throws Exception {
    MasterServer master =
        MasterServer.start(
            MasterProgram.config(name, root.resolve(name), peers, logPreserved),
            (why, _) -> fatal.add(name + ": " + why));
    running.put(name, master);
    return master;
  }

  private void stop(String name) {
    Objects.requireNonNull(running.remove(name)).close();
  }

  @Test
  void followerRecoversFromACrashDuringSnapshotInstallation() throws Exception {
    Optional<String> unavailable = FaultFs.unavailableReason();
    assumeTrue(unavailable.isEmpty(), () -> "skipped: " + unavailable.orElse(""));
    System.out.println("SnapshotCrashTest: seed " + seed);
    peers = List.of(Ports.peer("m1"), Ports.peer(FOLLOWER), Ports.peer("m3"));
    try (NameClient client = new NameClient(peers.stream().map(Peer::clientAddress).toList())) {
      Recording recording = record(client);
      MasterStates states = new MasterStates(recording, random);
      assertEquals(List.of(), states.unsyncedVotes());
      Set<String> seen = new HashSet<>();
      int tried = 0;
      List<Integer> points = states.points();
      Collections.shuffle(points, random);
      for (int point : points.stream().limit(Integer.getInteger("ashlar.rounds", 20)).toList()) {
        for (State s : states.at(point, 1)) {
          tried++;
          recoverFrom(s, client, seen);
        }
      }
      System.out.printf(
          "crash points of a snapshot's installation, seed %d: %d changes, %d states, %d of them different%n",
          seed, recording.ops().size() - recording.present(), tried, seen.size());
    }
  }

  private Recording record(NameClient client) throws Exception {
    Path log = dir.resolve("log");
    try (FaultFs fs =
        FaultFs.mount(Files.createDirectory(dir.resolve("lower")), dir.resolve("mount"))) {
      Path followerDir = fs.mountPoint().resolve(FOLLOWER);
      for (String name : OTHERS) {
        var _ = start(name, dir);
      }
      try (MasterProgram _ = MasterProgram.start(FOLLOWER, followerDir, peers, log)) {
        for (MasterServer other : running.values()) {
          other.awaitStarted(LIMIT);
        }
        model.work(client, 4);
      }
      model.work(client, 4);
      logPreserved = 1;
      for (String file : List.of("snapshot.", "increment.")) {
        restart(); // a new term starts a new log segment
        model.work(client, 4);
        Await.until(
            "a file " + file,
            LIMIT,
            () -> OTHERS.stream().allMatch(o -> has(o, file) && !has(o, "log_0-")));
      }
      logPreserved = 100_000;
      restart();
      model.work(client, 4);
      fs.startRecording();
      try (MasterProgram _ = MasterProgram.start(FOLLOWER, followerDir, peers, log)) {
        makeFollowerLeader(client);
      }
      Recording recording = fs.stopRecording();
      assertTrue(
          recording.ops().subList(recording.present(), recording.ops().size()).stream()
              .anyMatch(op -> op instanceof Op.Rename r && r.to().equals(FOLLOWER + "/live")),
          "The follower installed no snapshot");
      return recording;
    } catch (Exception | AssertionError e) {
      throw new AssertionError("seed " + seed + "\n" + Files.readString(log), e);
    }
  }

  private boolean has(String master, String prefix) {
    try (Stream<Path> files = Files.walk(dir.resolve(master).resolve("raft"))) {
      return files.anyMatch(f -> f.getFileName().toString().startsWith(prefix));
    } catch (IOException | UncheckedIOException changedMeanwhile) {
      return prefix.startsWith("log_");
    }
  }

  private void restart() throws Exception {
    OTHERS.forEach(this::stop);
    for (String name : OTHERS) {

      start(name, dir).awaitStarted(LIMIT);
    }
  }

  /** Transfers leadership to the follower, which succeeds only once it has caught up. */
  private static void makeFollowerLeader(NameClient client) {
    Await.until(
        "the follower catches up and leads",
        LIMIT,
        () -> client.administer(new AdminRequest.TransferLeadership(FOLLOWER)) != null);
  }

  /**
   * Restarts the follower on a crash state. It is stopped while it leads, so that the next leader
   * does not remember its log position.
   */
  private void recoverFrom(State s, NameClient client, Set<String> seen) throws Exception {
    Path root = dir.resolve("state");
    Path followerDir = root.resolve(FOLLOWER);
    s.recording().materialise(s.recording().ops().size(), s.kept(), root);
    if (s.power()) {
      Reboot.simulate(followerDir);
    }
    String left = MasterCheck.tree(followerDir);
    try {
      if (seen.add(MasterCheck.digest(followerDir, s.power()))) {
        start(FOLLOWER, root).awaitStarted(LIMIT);
        makeFollowerLeader(client);
        try (NameClient only = new NameClient(List.of(peers.get(1).clientAddress()))) {
          model.work(only, 1);
        }
        stop(FOLLOWER);
        assertEquals(List.of(), fatal);
      }
    } catch (Exception | AssertionError e) {
      throw new AssertionError(
          "seed " + seed + ", " + s.name() + " at point " + s.point() + left + "\n" + fatal, e);
    } finally {
      MasterCheck.delete(root);
    }
  }
}
