package dev.ashlar.cluster.crash;

import static dev.ashlar.testing.Records.with;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.testing.JavaProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Runs a master in its own process, because the JVM that serves a FUSE mount must not memory-map
 * files on it.
 */
final class MasterProgram implements AutoCloseable {
  /** Disables the C2 compiler, which does not pay off in a short-lived process. */
  static final String SHORT = "-XX:TieredStopAtLevel=1";

  static final Duration ELECTION_MIN = Duration.ofMillis(600);
  static final Duration ELECTION_MAX = Duration.ofMillis(1200);
  private static final long MAP_BYTES = 64 << 20;

  private final Process process;

  private MasterProgram(Process process) {
    this.process = process;
  }

  /** Returns a configuration with small files and short election timeouts. */
  static MasterConfig config(String name, Path dir, List<Peer> peers) {
    return config(name, dir, peers, 100_000);
  }

  static MasterConfig config(String name, Path dir, List<Peer> peers, long logPreserved) {
    Peer me = peers.stream().filter(p -> p.name().equals(name)).findFirst().orElseThrow();
    return with(
        with(
            MasterConfig.of(name, dir, me.clientAddress(), me.raftAddress(), peers),
            "policy",
            "mirror-1"),
        "raft",
        new RaftSettings(
            ELECTION_MIN, ELECTION_MAX, 500_000, logPreserved, 1 << 20, true, MAP_BYTES, false));
  }

  /**
   * Starts a master.
   *
   * @param log the file to which its output is appended
   */
  static MasterProgram start(String name, Path dir, List<Peer> peers, Path log) throws IOException {
    MasterConfig c = config(name, dir, peers);
    List<String> command = JavaProcess.ashlar(SHORT);
    command.addAll(List.of("master", "--name", name, "--dir", dir.toString()));
    command.addAll(List.of("--client", c.clientAddress(), "--raft", c.raftAddress()));
    List<String> others = new ArrayList<>();
    peers.forEach(p -> others.add(p.name() + "=" + p.raftAddress() + "/" + p.clientAddress()));
    command.addAll(List.of("--peers", String.join(",", others), "--policy", "mirror-1"));
    command.addAll(List.of("--election-min", "600ms", "--election-max", "1200ms"));
    command.addAll(List.of("--map-size", "64m"));
    return new MasterProgram(
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
            .start());
  }

  /**
   * Deletes the first log segment of a stopped master, as Ratis does once a snapshot covers it. It
   * must not be the only segment. The next start takes a snapshot if there is none.
   */
  static void cutLog(Path dir) throws IOException {
    List<Path> first;
    try (Stream<Path> files = Files.walk(dir)) {
      first = files.filter(f -> f.getFileName().toString().startsWith("log_0-")).toList();
    }
    Files.delete(first.getFirst());
  }

  boolean runs() {
    return process.isAlive();
  }

  /** Shuts the master down cleanly with SIGTERM. */
  void stop() throws InterruptedException {
    process.destroy();
    if (!process.waitFor(60, TimeUnit.SECONDS)) {
      throw new AssertionError("A master does not stop");
    }
  }

  /** Kills the master with SIGKILL. */
  @Override
  public void close() {
    process.destroyForcibly();
    try {
      if (!process.waitFor(30, TimeUnit.SECONDS)) {
        throw new AssertionError("A killed master does not end");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
