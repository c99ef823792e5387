package dev.ashlar.launcher.demo;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.internal.process.PidFile;
import dev.ashlar.host.server.HttpOption;
import dev.ashlar.launcher.local.ClusterDirectory;
import dev.ashlar.launcher.local.ClusterSettings;
import dev.ashlar.launcher.local.FreePorts;
import dev.ashlar.launcher.local.LocalCluster;
import dev.ashlar.launcher.local.Processes;
import dev.ashlar.launcher.local.ServerSettings;
import dev.ashlar.linux.LocalFiles;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;

/** Starts, kills and cleans up the demo's multi-process cluster in a temporary directory. */
record DemoCluster(Path dir, boolean keep, ClusterDirectory directory, ClusterSettings settings) {
  static final int SERVERS = 10;
  static final String POLICY = "rs-6-3";

  /** Longer than the demo, so that only the destroyed disk is rebuilt, not the stopped servers. */
  private static final Duration DOWN_AFTER = Duration.ofMinutes(2);

  private static final int MASTERS = 3;
  private static final Duration KILL_TIMEOUT = Duration.ofSeconds(10);

  static DemoCluster of(Path dir, boolean keep, boolean secure) throws IOException {
    int port = FreePorts.base(ClusterSettings.PORTS_FOR_MASTERS + SERVERS);
    ClusterSettings settings =
        new ClusterSettings(
            ClusterSettings.firstNames(MASTERS),
            SERVERS,
            1,
            POLICY,
            port,
            true,
            DOWN_AFTER,
            ServerSettings.DEFAULT,
            false,
            secure,
            HttpOption.OFF);
    return new DemoCluster(dir, keep, new ClusterDirectory(dir.resolve("cluster")), settings);
  }

  /**
   * Starts the missing servers, like {@code up --processes --detach}, and waits until all are
   * ready.
   */
  void up() throws IOException, InterruptedException {
    directory.create();
    ClusterSettings known =
        java.nio.file.Files.exists(directory.settings())
            ? ClusterSettings.load(directory.settings())
            : settings;
    OutputStream discard = OutputStream.nullOutputStream();
    PrintStream text = new PrintStream(discard, false, StandardCharsets.UTF_8);
    Terminal silent =
        new Terminal(System.in, text, Channels.newChannel(discard), text, false, false, Map.of());
    try (var _ = directory.lock()) {
      new LocalCluster(directory, known, silent).start(true);
    }
  }

  /** Sends SIGKILL and waits until the process has exited. */
  void kill(String name) throws IOException {
    ProcessHandle process =
        new PidFile(directory.pid(name))
            .process()
            .orElseThrow(() -> new FailedException(name + " is not running"));
    process.destroyForcibly();
    if (!Processes.ended(process, KILL_TIMEOUT.toNanos())) {
      throw new FailedException(name + " did not exit");
    }
  }

  /** Kills all processes and deletes the directory, unless --keep was given. */
  void clean() {
    if (keep) {
      return;
    }
    try {
      Processes.running(directory).values().forEach(ProcessHandle::destroyForcibly);
      LocalFiles.delete(dir);
    } catch (IOException e) {
      throw new UncheckedIOException("The demo could not remove " + dir, e);
    }
  }
}
