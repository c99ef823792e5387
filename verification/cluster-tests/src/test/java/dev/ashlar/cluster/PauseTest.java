package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A paused server must neither block the cluster nor corrupt data when it resumes (P2 and P5 in
 * CONSISTENCY.md).
 */
@Tag("extended")
class PauseTest {
  @Test
  void readsAndWritesContinueWhileAServerIsPaused(@TempDir Path dir) throws IOException {
    try (LocalCluster cluster = LocalCluster.start(1, 6, "rs-3-2")) {
      Corpus first = Corpus.make(dir.resolve("first"), Seed.random(), 20, 20 << 20);
      cluster.run("put", "-r", first.root().toString(), "/first").mustSucceed();
      cluster.signal("server-2", "STOP");
      cluster.run("get", "-r", "/first", dir.resolve("while-stopped").toString()).mustSucceed();
      first.mustEqual(dir.resolve("while-stopped"));
      Corpus second = Corpus.make(dir.resolve("second"), Seed.random(), 20, 20 << 20);
      cluster.run("put", "-r", second.root().toString(), "/second").mustSucceed();
      cluster.run("rm", "-r", "/first").mustSucceed();
      cluster.signal("server-2", "CONT");
      cluster.awaitHealthy();
      cluster.run("get", "-r", "/second", dir.resolve("after").toString()).mustSucceed();
      second.mustEqual(dir.resolve("after"));
      cluster.mustBeClean();
    }
  }

  /**
   * A VM migration can pause all masters for minutes. They must resume afterwards, although by
   * default the Raft library shuts down after a pause of one minute.
   */
  @Test
  @Tag("slow")
  void mastersResumeAfterAllWerePaused(@TempDir Path dir) throws Exception {
    List<String> masters = List.of("master-1", "master-2", "master-3");
    try (LocalCluster cluster = LocalCluster.start(3, 3, "rs-2-1")) {
      Corpus corpus = Corpus.make(dir.resolve("first"), Seed.random(), 5, 1 << 20);
      cluster.run("put", "-r", corpus.root().toString(), "/first").mustSucceed();
      masters.forEach(m -> cluster.signal(m, "STOP"));
      Thread.sleep(Duration.ofSeconds(75)); // the length of the pause is what is tested
      masters.forEach(m -> cluster.signal(m, "CONT"));
      cluster.awaitHealthy();
      cluster.run("put", "-r", corpus.root().toString(), "/second").mustSucceed();
      masters.forEach(m -> assertTrue(cluster.runs(m), m));
      cluster.mustBeClean();
    }
  }
}
