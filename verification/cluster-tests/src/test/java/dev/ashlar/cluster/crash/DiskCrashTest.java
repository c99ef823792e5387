package dev.ashlar.cluster.crash;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.cluster.crash.MasterStates.State;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.testing.JavaProcess;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.faultfs.FaultFs;
import dev.ashlar.torture.faultfs.Recording;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Records all file operations of a disk store while it is formatted, adopted, filled and emptied.
 * Then opens the real store on each state that a crash could leave. {@code -Dashlar.seed=N} repeats
 * a run.
 */
@Tag("extended")
final class DiskCrashTest {
  private static final long CLUSTER = 4711;

  /** A command, and the length of the recording when it was sent and when it was acknowledged. */
  private record Step(String line, int sent, int acknowledged) {}

  @TempDir Path dir;
  private final long seed = Seed.value();
  private final Random random = new Random(seed);
  private final List<Step> steps = new ArrayList<>();
  private long disk;

  @BeforeAll
  static void disableLogging() {
    java.util.logging.Logger.getLogger("dev.ashlar").setLevel(java.util.logging.Level.OFF);
  }

  @AfterAll
  static void restoreLogging() {
    java.util.logging.Logger.getLogger("dev.ashlar").setLevel(null);
  }

  @Test
  void recoversAtSampledCrashPoints() throws Exception {
    run(100, 1);
  }

  @Tag("slow")
  @Test
  void recoversAtEveryCrashPoint() throws Exception {
    run(Integer.MAX_VALUE, Integer.getInteger("ashlar.rounds", 2));
  }

  private void run(int maxPoints, int randomStates) throws Exception {
    Optional<String> unavailable = FaultFs.unavailableReason();
    assumeTrue(unavailable.isEmpty(), () -> "skipped: " + unavailable.orElse(""));
    Recording recording = record();
    MasterStates states = new MasterStates(recording, random);
    List<Integer> points = states.points();
    Collections.shuffle(points, random);
    int tried = 0;
    for (int point : points.subList(0, Math.min(maxPoints, points.size()))) {
      List<State> candidates = states.at(point, randomStates);
      for (State s : maxPoints < points.size() ? pickOne(candidates) : candidates) {
        check(s);
        tried++;
      }
    }
    System.out.printf(
        "crash points of a disk, seed %d: %d changes, %d points, %d states%n",
        seed, recording.ops().size(), Math.min(maxPoints, points.size()), tried);
  }

  private List<State> pickOne(List<State> candidates) {
    return List.of(candidates.get(random.nextInt(candidates.size())));
  }

  private Recording record() throws Exception {
    try (FaultFs fs =
        FaultFs.mount(Files.createDirectory(dir.resolve("lower")), dir.resolve("mount"))) {
      fs.startRecording();
      List<String> lines = new ArrayList<>(List.of("open", "put 1 70000", "adopt " + CLUSTER));
      for (int i = 2; i < 14; i++) {
        lines.add("put " + i + " " + (1 + random.nextInt(120_000)));
        if (i % 3 == 0) {
          lines.add("delete " + (i - 1));
        }
        if (i % 5 == 0) {
          lines.add("open");
        }
      }
      execute(fs, lines);
      return fs.stopRecording();
    }
  }

  private void execute(FaultFs fs, List<String> lines) throws Exception {
    Process process = null;
    try {
      for (String line : lines) {
        int sent = fs.recorded().ops().size();
        if (line.equals("open")) {
          if (process != null) {
            kill(process);
          }
          process = start(fs.mountPoint().resolve("disk"));
        } else if (process != null) {
          BufferedWriter out = process.outputWriter();
          out.write(line + "\n");
          out.flush();
        }
        String answer = process == null ? "" : answer(process);
        if (answer.startsWith("disk ")) {
          long id = Long.parseLong(answer.substring(5));
          assertTrue(disk == 0 || disk == id);
          disk = id;
        } else {
          assertEquals("done", answer, line);
        }
        steps.add(new Step(line, sent, fs.recorded().ops().size()));
      }
    } finally {
      if (process != null) {
        kill(process);
      }
    }
  }

  private static String answer(Process process) throws IOException {
    BufferedReader in = process.inputReader();
    return String.valueOf(in.readLine());
  }

  /** Sends SIGKILL, and waits for the exit. */
  private static void kill(Process process) throws InterruptedException {
    process.destroyForcibly();
    assertTrue(process.waitFor(30, TimeUnit.SECONDS));
  }

  private static Process start(Path directory) throws IOException {
    List<String> command = JavaProcess.command(DiskProgram.class.getName(), MasterProgram.SHORT);
    command.add(directory.toString());
    return new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD).start();
  }

  private void check(State s) throws IOException {
    Path root = dir.resolve("state");
    s.recording().materialise(s.recording().ops().size(), s.kept(), root);
    Path directory = root.resolve("disk");
    Path boot = directory.resolve("index").resolve("boot");
    if (s.power() && Files.exists(boot)) {
      Files.writeString(boot, "an earlier boot");
    }
    try {
      Map<BlockKey, Integer> first = verifyStore(s, directory);
      assertEquals(first, verifyStore(s, directory), "after a second start");
    } catch (AssertionError | IOException | RuntimeException e) {
      throw new AssertionError("seed " + seed + ", " + s.name() + " at point " + s.point(), e);
    } finally {
      MasterCheck.delete(root);
    }
  }

  private Map<BlockKey, Integer> verifyStore(State s, Path directory) throws IOException {
    Map<BlockKey, Integer> required = new HashMap<>();
    Map<BlockKey, Integer> possible = new HashMap<>();
    boolean formatted = false;
    boolean adopted = false;
    for (Step step : steps) {
      boolean acknowledged = step.acknowledged <= s.point();
      boolean sent = step.sent <= s.point();
      String[] words = step.line.split(" ", -1);
      formatted |= acknowledged;
      if (words[0].equals("adopt")) {
        adopted |= acknowledged;
      } else if (words[0].equals("put") && sent) {
        long chunk = Long.parseLong(words[1]);
        int sum = DiskProgram.root(chunk, Integer.parseInt(words[2]));
        possible.put(DiskProgram.key(chunk), sum);
        if (acknowledged) {
          required.put(DiskProgram.key(chunk), sum);
        }
      } else if (words[0].equals("delete") && sent) {
        BlockKey key = DiskProgram.key(Long.parseLong(words[1]));
        required.remove(key);
        if (acknowledged) {
          possible.remove(key);
        }
      }
    }
    Map<BlockKey, Integer> found = new HashMap<>();
    try (DiskStore store = DiskStore.open(directory, DiskProgram.OPTIONS)) {
      for (BlockEntry e : store.list(null, 10_000).blocks()) {
        found.put(e.block(), e.root());
      }
      assertTrue(possible.entrySet().containsAll(found.entrySet()), () -> "found " + found);
      assertTrue(found.entrySet().containsAll(required.entrySet()), () -> "found " + found);
      assertEquals(List.of(), store.verify(List.copyOf(found.keySet())));
      assertEquals(List.of(), store.takeBad());
      assertTrue(!formatted || store.diskId() == disk, "the disk id changed");
      assertTrue(!adopted || store.clusterId() == CLUSTER, "the cluster id changed");
    }
    return found;
  }
}
