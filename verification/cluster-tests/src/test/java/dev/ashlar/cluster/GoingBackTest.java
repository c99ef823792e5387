package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.JavaProcess;
import dev.ashlar.testing.Ports;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Updates the servers of a cluster of the last release, takes them back, and finally upgrades. */
@Tag("slow")
final class GoingBackTest {
  private static final String RELEASE = "0.7.0";
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final List<String> MASTERS = List.of("m1", "m2", "m3");
  private static final List<String> ALL = List.of("m1", "m2", "m3", "s1", "s2");

  @TempDir Path dir;
  private final Map<String, String> addresses = new HashMap<>();
  private final Map<String, Process> running = new HashMap<>();
  private int rounds;

  @BeforeEach
  void choosePorts() throws IOException {
    for (String name : ALL) {
      addresses.put(name, "127.0.0.1:" + Ports.free());
      addresses.put(name + "-raft", "127.0.0.1:" + Ports.free());
    }
  }

  @AfterEach
  void stopAll() {
    ALL.forEach(this::kill);
  }

  @Test
  void hostsGoBackUntilTheLevelIsRaised() throws Exception {
    restart(ALL, true);

    writeAndCheck(true);

    restart(List.of("m1"), false);
    lead("m2");
    Shell.Result refused = current("upgrade");
    assertEquals(1, refused.exit(), refused.toString());
    for (String behind : List.of("master m2", "master m3", "chunk server s1", "chunk server s2")) {
      Await.until(behind, LIMIT, () -> current("upgrade").err().contains(behind + " (" + RELEASE));
    }
    assertFalse(refused.err().contains("m1"), refused.err());
    lead("m1"); // its followers give no promises
    writeAndCheck(false);
    assertEquals(1, current("upgrade").exit());

    restart(List.of("m2"), false);
    lead("m1");
    lead("m3"); // an old successor, and a follower that has given promises
    restart(List.of("m3", "s1", "s2"), false);
    writeAndCheck(false);
    for (String master : MASTERS) {
      Shell.quickly(LIMIT, "masters", "snapshot", "--cluster", address(master)).mustSucceed();
    }
    Shell.Result declined = upgradeOnATerminal("n");
    assertEquals(1, declined.exit(), declined.toString());
    assertTrue(declined.out().contains("from 7 to 8? "), declined.out());

    restart(List.of("s1", "m1"), true);
    lead("m1");
    writeAndCheck(true);
    restart(List.of("s2", "m2", "m3"), true);
    writeAndCheck(true);

    restart(ALL, false);
    upgradeOnATerminal("y").mustSucceed();
    assertTrue(current("upgrade", "--status").out().contains("level 8"));
    writeAndCheck(false);
  }

  private String address(String name) {
    return Objects.requireNonNull(addresses.get(name));
  }

  private String cluster() {
    return MASTERS.stream().map(this::address).collect(Collectors.joining(","));
  }

  private String[] arguments(String name) {
    String peers =
        MASTERS.stream()
            .map(m -> m + "=" + address(m + "-raft") + "/" + address(m))
            .collect(Collectors.joining(","));
    return MASTERS.contains(name)
        ? new String[] {
          "master",
          "--name=" + name,
          "--dir=" + dir.resolve(name),
          "--client=" + address(name),
          "--raft=" + address(name + "-raft"),
          "--peers=" + peers,
          "--policy=mirror-2"
        }
        : new String[] {
          "chunk-server",
          "--name=" + name,
          "--host=" + name,
          "--listen=" + address(name),
          "--masters=" + cluster(),
          "--disk=" + dir.resolve(name) + "=1g"
        };
  }

  private void restart(List<String> names, boolean old) throws Exception {
    for (String name : names) {
      Process before = running.get(name);
      if (before != null && rounds % 2 == 1) { // clean stops and kills leave different files
        before.destroy();
        var _ = before.waitFor(LIMIT);
      }
      kill(name);
      running.put(
          name,
          new ProcessBuilder(
                  old
                      ? Releases.command(Releases.jars(RELEASE), Releases.MAIN, arguments(name))
                      : Shell.command(arguments(name)))
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.appendTo(dir.resolve(name + ".log").toFile()))
              .start());
    }
    for (String name : names) {
      Await.until(name + " to listen", LIMIT, () -> listens(name));
    }
    released("wait-healthy").mustSucceed();
  }

  private boolean listens(String name) throws IOException {
    assertTrue(
        Objects.requireNonNull(running.get(name)).isAlive(),
        Files.readString(dir.resolve(name + ".log")));
    String address = address(name);
    int port = Integer.parseInt(address.substring(address.indexOf(':') + 1));
    try (var _ = new Socket(InetAddress.getLoopbackAddress(), port)) {
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private void kill(String name) {
    Process process = running.remove(name);
    if (process != null) {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly().onExit().join();
    }
  }

  private void lead(String master) throws Exception {
    Await.until(
        master + " to lead", LIMIT, () -> current("masters", "transfer", master).exit() == 0);
  }

  /** Adds a file and snapshots, and checks the files of the last three rounds. */
  private void writeAndCheck(boolean old) throws IOException {
    Path local = Files.write(dir.resolve("local"), FixtureFiles.bytes(++rounds, 1 << 20));
    run(old, "mkdir", "/d" + rounds);
    run(old, "put", local.toString(), "/d" + rounds + "/f");
    run(old, "snapshot", "create", "/d" + rounds + "@s");
    run(old, "volume", "import", local.toString(), "v" + rounds);
    run(old, "volume", "snapshot", "v" + rounds + "@s");
    for (int round = Math.max(1, rounds - 2); round <= rounds; round++) {
      Files.delete(local);
      run(old, "get", "/d" + round + "/.snapshots/s/f", local.toString());
      assertArrayEquals(FixtureFiles.bytes(round, 1 << 20), Files.readAllBytes(local));
      Files.delete(local);
      run(old, "volume", "export", "v" + round + "@s", local.toString());
      assertArrayEquals(FixtureFiles.bytes(round, 1 << 20), Files.readAllBytes(local));
    }
    run(old, "fsck", "--verify");
  }

  private void run(boolean old, String... arguments) {
    (old ? released(arguments) : current(arguments)).mustSucceed();
  }

  private String[] inCluster(String... arguments) {
    List<String> all = new ArrayList<>(List.of(arguments));
    all.add("--cluster=" + cluster());
    return all.toArray(String[]::new);
  }

  private Shell.Result released(String... arguments) {
    return Releases.java(Releases.jars(RELEASE), Releases.MAIN, inCluster(arguments));
  }

  private Shell.Result current(String... arguments) {
    return Shell.quickly(LIMIT, inCluster(arguments));
  }

  /** The program script(1) provides the terminal. */
  private Shell.Result upgradeOnATerminal(String answer) {
    List<String> command = JavaProcess.ashlar("-Dashlar.tty.err=true");
    command.addAll(List.of(inCluster("upgrade")));
    String quoted = command.stream().map(word -> "'" + word + "'").collect(Collectors.joining(" "));
    return Shell.run(
        LIMIT, List.of("sh", "-c", "echo $0 | script -qec \"$1\" /dev/null", answer, quoted));
  }
}
