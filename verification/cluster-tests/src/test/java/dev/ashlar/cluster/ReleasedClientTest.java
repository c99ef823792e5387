package dev.ashlar.cluster;

import static dev.ashlar.cluster.Releases.MAIN;
import static dev.ashlar.cluster.Releases.command;
import static dev.ashlar.cluster.Releases.jars;
import static dev.ashlar.cluster.Releases.java;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.testing.Ports;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the clients of earlier releases, and programs written for them, against the current cluster,
 * and the current client against the first master.
 */
@Tag("extended")
final class ReleasedClientTest {
  private static final Pattern JSON_FIELD = Pattern.compile("\"\\w+\":");

  @TempDir static Path dir;
  private static InProcessCluster cluster;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3);
    cluster.start();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @Test
  void releasedApiHoldsWithThePresentLibrary() throws Exception {
    checkApi(System.getProperty("java.class.path"));
  }

  @Test
  void lastReleaseWorks() throws Exception {
    checkRelease("0.7.0");
  }

  @ParameterizedTest
  @ValueSource(strings = {"0.3.0", "0.4.0", "0.5.0", "0.6.0"})
  @Tag("slow")
  void olderReleaseWorks(String release) throws Exception {
    checkRelease(release);
  }

  @Test
  @Tag("slow")
  void releasedApiHoldsWithTheFirstLibrary() throws Exception {
    checkApi(jars("0.1.0"));
  }

  private static void checkRelease(String release) throws Exception {
    checkApi(jars(release));
    shareAFileWithThePresentClient(release);
    if (!release.equals("0.3.0")) { // it has no snapshots of directories, and no quotas
      compareExitCodesAndJsonFields(release);
    }
  }

  @Test
  @Tag("slow")
  void releasedClientReadsSupportedFilesAndRefusesOthers() throws Exception {
    String released = Releases.withTestClasses("0.1.0");
    java(released, FixtureFiles.class.getName(), cluster.address(), "write", "1").mustSucceed();
    byte[] content = FixtureFiles.bytes(9, 4_500_000);
    try (AshlarFileSystem fs = cluster.connect()) {
      FixtureFiles.writeExtents(fs);
      FixtureFiles.verify(fs, FeatureLevel.EXTENTS);
      FixtureFiles.put(fs, "plain", content, "rs-2-1-32k-1024k");
    }
    java(released, MAIN, "get", "--cluster", cluster.address(), "/plain", dir + "/plain")
        .mustSucceed();
    assertArrayEquals(content, Files.readAllBytes(dir.resolve("plain")));

    Shell.Result refused =
        java(released, MAIN, "cat", "--cluster", cluster.address(), "/overwritten");
    assertEquals(1, refused.exit());
    assertEquals("", refused.out());
    assertTrue(refused.err().contains("client"), refused.err());
  }

  @Test
  @Tag("slow")
  void releasedClientSeesJournaledWrites() throws Exception {
    try (AshlarFileSystem fs = cluster.connect()) {
      FileHandle file = FixtureJournal.create(fs);
      String listing =
          java(jars("0.1.0"), MAIN, "ls", "-l", "--cluster", cluster.address(), "/journaled")
              .mustSucceed()
              .out();
      assertTrue(listing.contains(" " + FixtureJournal.content().length + " "), listing);
      fs.abort(file);
    }
  }

  @Test
  @Tag("slow")
  void healthOfTheFirstMasterIsCheckedOnceItIsUpgraded() throws Exception {
    String client = "127.0.0.1:" + Ports.free();
    String raft = "127.0.0.1:" + Ports.free();
    String[] master = {
      "master",
      "--name",
      "m",
      "--dir",
      dir + "/old",
      "--client",
      client,
      "--raft",
      raft,
      "--peers",
      "m=" + raft + "/" + client
    };
    awaitRemedy(command(jars("0.1.0"), MAIN, master), client, "Upgrade the masters");
    awaitRemedy(Shell.command(master), client, "Start 'ashlar chunk-server'");
  }

  private static void awaitRemedy(List<String> master, String address, String remedy)
      throws Exception {
    Process process =
        new ProcessBuilder(master)
            .redirectErrorStream(true)
            .redirectOutput(dir.resolve("master.log").toFile())
            .start();
    try {
      Duration limit = Duration.ofMinutes(1);
      Await.until(
          remedy,
          limit,
          () -> Shell.quickly(limit, "health", "--cluster", address).out().contains(remedy));
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  private static void shareAFileWithThePresentClient(String release) throws Exception {
    byte[] content = FixtureFiles.bytes(10, 4_500_000);
    Path local = Files.write(dir.resolve(release), content);
    java(
            jars(release),
            MAIN,
            "put",
            "--cluster",
            cluster.address(),
            local.toString(),
            "/" + release)
        .mustSucceed();
    byte[] change = FixtureFiles.bytes(11, 70_000);
    try (AshlarFileSystem fs = cluster.connect()) {
      FixtureFiles.expect(fs, release, content);
      try (FileHandle file = fs.open(FixtureFiles.inode(fs, release), OpenMode.WRITE)) {
        fs.write(file, 1_000_000, ByteBuffer.wrap(change));
        fs.fsync(file);
      }
    }
    System.arraycopy(change, 0, content, 1_000_000, change.length);
    java(
            jars(release),
            MAIN,
            "get",
            "--cluster",
            cluster.address(),
            "/" + release,
            local + ".changed")
        .mustSucceed();
    assertArrayEquals(content, Files.readAllBytes(Path.of(local + ".changed")));
  }

  /** Runs each command with the old and the current client. NAME differs between the two. */
  private static void compareExitCodesAndJsonFields(String release) throws IOException {
    String released = jars(release);
    Path local = Files.writeString(dir.resolve("text"), "text");
    List<String> lines =
        List.of(
            "0 mkdir /NAME",
            "0 put " + local + " /NAME/file",
            "0 snapshot create /NAME@first",
            "1 snapshot create /NAME@first",
            "0 snapshot list /NAME --json",
            "0 quota set /NAME --bytes 1g",
            "0 quota list --json",
            "0 rm /NAME/file",
            "0 snapshot restore /NAME@first",
            "0 stat /NAME/file --json",
            "0 volume create NAME 16m",
            "0 volume snapshot NAME@first",
            "0 volume info NAME --json",
            "0 status --json");
    for (String line : lines) {
      String command = line.substring(2) + " --cluster " + cluster.address();
      Shell.Result old =
          java(released, MAIN, command.replace("NAME", "old" + release).split(" ", -1));
      CommandRun present =
          CommandRun.of(
              Map.of(), new byte[0], command.replace("NAME", "new" + release).split(" ", -1));
      int exit = Integer.parseInt(line.substring(0, 1));
      assertEquals(exit, old.exit(), line + ": " + old);
      assertEquals(exit, present.exit(), line + ": " + present.text());
      assertEquals(line.endsWith("--json"), JSON_FIELD.matcher(old.out()).find(), line);
      JSON_FIELD
          .matcher(old.out())
          .results()
          .forEach(field ->
              assertTrue(present.text().contains(field.group()), line + ": " + field.group()));
    }
  }

  private static void checkApi(String classPath) throws URISyntaxException {
    Path source = Path.of(ReleasedClientTest.class.getResource("/compat/ReleasedApi.java").toURI());
    String out =
        java(classPath, source.toString(), cluster.address().split(",", -1)[0]).mustSucceed().out();
    assertTrue(out.contains("released API holds"), out);
  }
}
