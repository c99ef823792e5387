package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** A cluster, a local source and a shell for the tests of {@code ashlar sync}. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class SyncFixture {
  static final Duration LIMIT = Duration.ofMinutes(2);
  static final int STEPS = Integer.getInteger("ashlar.sync.steps", 8);
  static final List<String> NAMES = List.of("a", "b c", "d", "ä", "x.tmp");
  final Queue<String> operations = new ConcurrentLinkedQueue<>();

  volatile Consumer<String> afterOperation = _ -> {};
  InProcessCluster cluster;
  AshlarFileSystem fs;

  @TempDir Path dir;
  Random random;
  String remote;
  Path source;
  long seconds;

  @BeforeAll
  void start(@TempDir Path home) throws IOException {
    VolumeRig.require("root, rsync and setfattr", "[ $UID = 0 ] && type rsync setfattr");
    cluster = new InProcessCluster(home, 1, 3);
    cluster
        .startMaster(1)
        .observe((operation, _, _, _) -> {
          operations.add(operation);
          afterOperation.accept(operation);
        });
    cluster.start();
    fs = cluster.connect();
  }

  @AfterAll
  void stop() {
    if (cluster != null) {
      try (var _ = cluster) {
        fs.close();
      }
    }
  }

  @BeforeEach
  void createSource(TestInfo test) throws IOException {
    random = Seed.random();
    seconds = 1_000_000_000;
    remote = "/" + test.getTestMethod().orElseThrow().getName();
    source = Files.createDirectory(dir.resolve("source"));
  }

  String sh(String script) {
    Shell.Result result =
        Shell.run(LIMIT, List.of("bash", "-ec", "cd \"$0\"; " + script, dir.toString()));
    assertEquals(0, result.exit(), () -> script + ": " + result.err());
    return result.out();
  }

  String[] words(String line) {
    return line.replace("DIR", dir.toString()).replace("REMOTE", remote).split(" ", -1);
  }

  CommandRun attempt(String line) {
    return CommandRun.of(Map.of("ASHLAR_CLUSTER", cluster.address()), new byte[] {1}, words(line));
  }

  String run(String line) {
    CommandRun result = attempt(line);
    assertEquals(0, result.exit(), result::err);
    return result.text();
  }

  long count(String line, String field) {
    return Long.parseLong(
        run(line + " --json").strip().replaceFirst("(?s).*\"" + field + "\":(\\d+).*", "$1"));
  }

  /** Kills a real process once a condition holds, unless it has ended. */
  void kill(String line, Await.Condition when) throws Exception {
    Process process =
        new ProcessBuilder(Shell.command(words(line + " --cluster " + cluster.address())))
            .redirectOutput(dir.resolve("log").toFile())
            .redirectErrorStream(true)
            .start();
    try {
      InProcessCluster.await("the moment to kill", () -> !process.isAlive() || when.holds());
    } finally {
      assertTrue(process.destroyForcibly().waitFor(LIMIT));
    }
  }

  void assertSameTrees(String expected, String actual) {
    for (String pair : List.of(expected + "/ " + actual, actual + "/ " + expected)) {
      assertEquals("", sh("rsync -nicaHAX --modify-window=-1 --delete " + pair));
    }
  }

  /** An ACL that lets one more user read. */
  static String acl(String kind, int uid) {
    return "setfattr -n system.posix_acl_%s -v 0x0200000001000600ffffffff02000400%02x00000004000000ffffffff10000400ffffffff20000000ffffffff"
        .formatted(kind, uid);
  }

  String randomPath() {
    return "source/"
        + random
            .ints(1 + random.nextInt(3), 0, NAMES.size())
            .mapToObj(NAMES::get)
            .collect(Collectors.joining("/"));
  }

  /** A command that changes the source, unless something is in its way. */
  String change() {
    String path = "'" + randomPath() + "'";
    String fresh = "mkdir -p \"$(dirname " + path + ")\" && rm -rf " + path + " && ";
    String touch = " && touch -hd @" + ++seconds + ".123456789 " + path;
    String isNoLink = "[ -e " + path + " -a ! -L " + path + " ] && ";
    return switch (random.nextInt(14)) {
      case 0, 1, 2 ->
          fresh + "seq " + seconds + " " + (seconds + random.nextInt(3)) + " >" + path + touch;
      case 3 -> fresh + "seq " + random.nextInt(200_000) + " >" + path + touch;
      case 4 -> fresh + "truncate -s 3M " + path + " && echo " + seconds + " >>" + path + touch;
      case 5 -> fresh + "ln -s ../" + seconds + " " + path + touch;
      case 6 -> fresh + "mkdir " + path;
      case 7 -> "rm -rf " + path;
      case 8 -> "mv -T " + path + " '" + randomPath() + "'";
      case 9 -> fresh + "ln \"$(find source -type f | sort | head -n 1)\" " + path;
      case 10 ->
          isNoLink + "chmod " + List.of("600", "555", "2750").get(random.nextInt(3)) + " " + path;
      case 11 -> "chown -h " + random.nextInt(3) + ":" + random.nextInt(3) + " " + path;
      case 12 ->
          isNoLink
              + (random.nextBoolean() ? "setfattr -n user.a -v " + seconds : "setfattr -x user.a")
              + " "
              + path;
      default ->
          isNoLink
              + acl(random.nextBoolean() ? "access" : "default", random.nextInt(200))
              + " "
              + path;
    };
  }

  /** Runs a command, and a script when the masters have answered the first request of a kind. */
  CommandRun attemptWith(String line, String operation, String script) {
    AtomicBoolean due = new AtomicBoolean(true);
    afterOperation =
        each -> {
          if (each.equals(operation) && due.getAndSet(false)) {
            sh(script);
          }
        };
    try {
      return attempt(line);
    } finally {
      afterOperation = _ -> {};
      assertFalse(due.get(), operation);
    }
  }

  /** The start of a line of a script that runs a command against this cluster. */
  String program(String command) {
    return "env ASHLAR_CLUSTER="
        + cluster.address()
        + " "
        + String.join(" ", Shell.command(command));
  }
}
