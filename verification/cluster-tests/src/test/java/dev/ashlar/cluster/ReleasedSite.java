package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** A cluster that the previous release runs, until this JVM takes over its directories. */
final class ReleasedSite implements AutoCloseable {
  private static final Duration LIMIT = Duration.ofMinutes(3);

  final InProcessCluster cluster;
  AshlarFileSystem fs;
  private final String release;
  private final List<Process> processes = new ArrayList<>();

  ReleasedSite(String release, Path dir) throws IOException {
    this.release = release;
    cluster = new InProcessCluster(Files.createDirectories(dir), 1, 1).empty();
    cluster.layout(1, "mirror-1");
    start(dir.resolve("master.log"), cluster.masterArguments());
    start(dir.resolve("server.log"), cluster.serverArguments(1));
    fs = cluster.connect();
  }

  /** Starts the release's program, which runs until the upgrade at the latest. */
  private void start(Path log, String... arguments) throws IOException {
    processes.add(Releases.start(release, log, arguments));
  }

  void awaitDisks() {
    Await.until("the old servers", LIMIT, () -> !fs.admin().status().groups().isEmpty());
  }

  void upgrade() throws IOException {
    assertTrue(fs.featureLevel() < FeatureLevel.LATEST);
    fs.close();
    killAll();
    cluster.start();
    run("upgrade");
    fs = cluster.connect();
    assertEquals(FeatureLevel.LATEST, fs.featureLevel());
    settle();
  }

  private void killAll() {
    for (Process process : processes) {
      List<ProcessHandle> children = process.descendants().toList();
      process.destroyForcibly().onExit().join();
      children.forEach(ProcessHandle::destroyForcibly);
    }
    processes.clear();
  }

  VolumeService volumes() {
    return new VolumeService(fs, RealWorld.INSTANCE, "the test", Duration.ofSeconds(30));
  }

  String[] arguments(String line) {
    return (line + " --cluster=" + cluster.address()).split(" ", -1);
  }

  CommandRun attempt(String line) {
    return CommandRun.of(Map.of(), new byte[0], arguments(line));
  }

  /** Runs a command with the present program. */
  String run(String line) {
    return attempt(line).asText().mustSucceed().out();
  }

  /** Runs a command with the release's program. */
  String released(String line) {
    return attemptReleased(line).mustSucceed().out();
  }

  Shell.Result attemptReleased(String line) {
    return Releases.java(Releases.jars(release), Releases.MAIN, arguments(line));
  }

  /** Runs the job for the volumes, unless the release's master does. */
  void settle() throws IOException {
    if (processes.isEmpty()) {
      VolumeSite.settle(cluster);
    }
  }

  @Override
  public void close() {
    killAll();
    fs.close();
    cluster.close();
  }
}
