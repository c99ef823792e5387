package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.testing.JavaProcess;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Programs written against release 0.1.0, and that release's own client, on today's cluster. */
@Tag("extended")
final class ReleasedClientTest {
  private static final String MAIN = "dev.ashlar.launcher.Main";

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
  void releasedApiHoldsWithTheReleasedLibrary() throws Exception {
    checkApi(releasedJars());
  }

  @Test
  void releasedClientReadsWhatItCanExpressAndRefusesTheRest() throws Exception {
    Path testClasses =
        Path.of(FixtureFiles.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    String released = releasedJars() + ":" + testClasses;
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
  void releasedClientSeesJournaledWrites() throws Exception {
    try (AshlarFileSystem fs = cluster.connect()) {
      FileHandle file = FixtureJournal.create(fs);
      String listing =
          java(releasedJars(), MAIN, "ls", "-l", "--cluster", cluster.address(), "/journaled")
              .mustSucceed()
              .out();
      assertTrue(listing.contains(" " + FixtureJournal.content().length + " "), listing);
      fs.abort(file);
    }
  }

  private static void checkApi(String classPath) throws URISyntaxException {
    Path source = Path.of(ReleasedClientTest.class.getResource("/compat/ReleasedApi.java").toURI());
    String out =
        java(classPath, source.toString(), cluster.address().split(",", -1)[0]).mustSucceed().out();
    assertTrue(out.contains("released API holds"), out);
  }

  private static String releasedJars() {
    String jars = System.getenv().getOrDefault("ASHLAR_RELEASED_LIB", "");
    String reason = "Set ASHLAR_RELEASED_LIB to the output of .ci/build-release";
    assertFalse(jars.isEmpty() && "true".equals(System.getenv("CI")), reason);
    assumeFalse(jars.isEmpty(), reason);
    return jars + "/*";
  }

  private static Shell.Result java(String classPath, String main, String... arguments) {
    List<String> command = JavaProcess.command(main, "-XX:TieredStopAtLevel=1");
    command.set(command.indexOf("-cp") + 1, classPath);
    command.addAll(List.of(arguments));
    return Shell.run(Duration.ofMinutes(2), command);
  }
}
