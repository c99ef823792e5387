package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Sizes;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.internal.names.Retention;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.job.JobNotes;
import dev.ashlar.replication.job.JobSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Opens the two sites that {@code compat/make-level-6-sites.sh} has stored. Their migration derives
 * the role of each directory from the holds of its rounds.
 */
@Tag("extended")
final class SiteMigrationTest {
  private static final List<String> DIRECTORIES = List.of("/data", "/promoted", "/returned");
  private static final JobSettings SETTINGS =
      new JobSettings(3, Retention.parse("5d"), Duration.ofHours(1), false);
  private static final int LARGE = 1 << 20;
  private static final int SMALL = 4096;

  @TempDir Path dir;

  /** The size of each file, by its path. */
  private final Map<String, Integer> files = new TreeMap<>();

  @Test
  void jobsKeepTheirRolesAndOptionsAndSendOnlyChanges() throws IOException {
    for (String directory : DIRECTORIES) {
      files.put(directory + "/large", LARGE);
      files.put(directory + "/small", SMALL);
    }
    try (Site first = new Site("first");
        Site second = new Site("second")) {
      first.start();
      second.start();

      // No round has run yet, so these roles come from the migration alone.
      first.assertRoles(Role.SOURCE, Role.SOURCE, Role.SOURCE);
      second.assertRoles(Role.COPY, Role.PROMOTED, Role.COPY);
      second.assertSettings("/data");
      second.assertSettings("/returned");
      second.assertReadOnly("/data");
      second.assertReadOnly("/returned");
      second.assertFiles("/");
      first.assertFiles("/data");
      first.assertFiles("/returned");

      continueJob(first, second, "/data");
      continueJob(first, second, "/returned");
      for (Site site : List.of(first, second)) {
        assertEquals(Duration.ofHours(1).toMillis(), site.state("/data").everyMs());
      }
      failBack(first, second);
      mergeJobs(first, second);

      first.assertRoles(Role.SOURCE, Role.SOURCE, Role.SOURCE);
      second.assertRoles(Role.COPY, Role.COPY, Role.COPY);
      for (String directory : DIRECTORIES) {
        second.assertSettings(directory);
        second.assertReadOnly(directory);
      }
      first.assertFiles("/");
      second.assertFiles("/");
    }
  }

  private static void continueJob(Site first, Site second, String directory) throws IOException {
    String storedRound = second.state(directory).round();
    long storedLock = second.lastRound(directory).lockedUntilMs();
    first.put(directory + "/added");
    assertContains(sent(SMALL), first.replicate(directory, second));
    second.assertFiles(directory);
    second.assertSettings(directory);
    TreeReply.Protection round = second.lastRound(directory);
    assertTrue(
        round.lockedUntilMs() != 0 && round.lockedUntilMs() != storedLock,
        "The round after " + storedRound + " has no lock of its own: " + round);
  }

  private static void failBack(Site first, Site second) throws IOException {
    second.put("/promoted/added");
    assertContains(
        "The copy has been promoted",
        first.refusal("replicate /promoted --to=" + second.cluster.address()));
    assertEquals(Role.DEMOTED, first.state("/promoted").role());
    first.assertReadOnly("/promoted");

    // One file was written before the migration, and one after it.
    assertContains(sent(2 * SMALL), second.replicate("/promoted --force", first));
    first.assertFiles("/promoted");
    first.run("promote /promoted");
    assertContains(sent(0), first.replicate("/promoted", second));
  }

  /** A job for the whole site takes over the rounds of the jobs for its directories. */
  private static void mergeJobs(Site first, Site second) throws IOException {
    for (String directory : DIRECTORIES) {
      first.put(directory + "/merged");
    }
    assertContains(
        "(" + Sizes.human(3 * SMALL) + " of data in 3 ",
        first.replicate("--job=site " + String.join(" ", DIRECTORIES), second));
    for (String directory : DIRECTORIES) {
      assertEquals("site", second.state(directory).siteJob());
    }
  }

  private static String sent(int bytes) {
    return "(" + Sizes.human(bytes) + " of data)";
  }

  private static void assertContains(String expected, String text) {
    assertTrue(text.contains(expected), text);
  }

  /** A file repeats its own path, as the script writes it. */
  private static byte[] content(String path, int size) {
    return Arrays.copyOf((path + "\n").repeat(size / path.length()).getBytes(UTF_8), size);
  }

  private final class Site implements AutoCloseable {
    final InProcessCluster cluster;
    final AshlarFileSystem fs;

    Site(String name) throws IOException {
      Path home = Files.createDirectory(dir.resolve(name));
      StoredCluster.unpack("level-6-" + name + "-site", home, true);
      cluster = new InProcessCluster(home, 1, 1).empty();
      cluster.layout(1, "mirror-1");
      fs = cluster.connect();
    }

    void start() throws IOException {
      cluster.start();
      assertEquals(FeatureLevel.LATEST, fs.featureLevel());
    }

    String run(String line) {
      return StoredCluster.run(cluster, line);
    }

    String refusal(String line) {
      return cluster.run(line.split(" ", -1)).err();
    }

    String replicate(String arguments, Site to) {
      return run("replicate " + arguments + " --to=" + to.cluster.address());
    }

    void put(String path) throws IOException {
      run("put " + Files.write(dir.resolve("local"), content(path, SMALL)) + " " + path);
      files.put(path, SMALL);
    }

    ReplicaState state(String directory) throws IOException {
      List<ReplicaState> states = fs.snapshots().replicas(0, "");
      return states.stream()
          .filter(state -> state.name().equals(directory))
          .findFirst()
          .orElseThrow(() -> new AssertionError(directory + " has no role: " + states));
    }

    TreeReply.Protection lastRound(String directory) throws IOException {
      long inode = fs.resolve(directory).attr().inode();
      return fs.snapshots().protections(inode).get(state(directory).round());
    }

    /** The roles are in the order of {@link #DIRECTORIES}. */
    void assertRoles(Role... expected) throws IOException {
      List<Role> roles = new ArrayList<>();
      for (String directory : DIRECTORIES) {
        roles.add(state(directory).role());
      }
      assertEquals(List.of(expected), roles);
    }

    void assertSettings(String directory) throws IOException {
      assertEquals(
          List.of(SETTINGS),
          lastRound(directory).holds().stream()
              .filter(hold -> hold.holder().equals(CopyHolds.COPY))
              .map(hold -> JobSettings.of(JobNotes.read(hold).orElseThrow().job()))
              .toList(),
          directory);
    }

    void assertReadOnly(String directory) {
      assertContains("read-only", refusal("mkdir " + directory + "/new"));
    }

    void assertFiles(String prefix) throws IOException {
      for (Map.Entry<String, Integer> file : files.entrySet()) {
        String path = file.getKey();
        if (path.startsWith(prefix)) {
          FixtureFiles.expect(fs, path.substring(1), content(path, file.getValue()));
        }
      }
    }

    @Override
    public void close() {
      fs.close();
      cluster.close();
    }
  }
}
