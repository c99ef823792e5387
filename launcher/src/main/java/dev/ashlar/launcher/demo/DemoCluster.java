package dev.ashlar.launcher.demo;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.process.PidFile;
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
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;

/** Starts, kills and cleans up the demo's multi-process cluster in a temporary directory. */
final class DemoCluster {
  static final int SERVERS = 10;
  static final String POLICY = "rs-6-3";

  /** Longer than the demo, so that only the destroyed disk is rebuilt, not the stopped servers. */
  private static final Duration DOWN_AFTER = Duration.ofMinutes(2);

  private static final int MASTERS = 3;
  private static final Duration KILL_TIMEOUT = Duration.ofSeconds(10);
  private static final long KILL_INTERVAL_MS = 50;
  private static final int MAX_DELETIONS = 100;

  private final Path dir;
  private final boolean keep;
  private final ClusterDirectory directory;
  private final ClusterSettings settings;

  /** Held while servers are started. */
  private final Lock starting = new ReentrantLock();

  private volatile boolean stopped;

  DemoCluster(Path dir, boolean keep, boolean secure) throws IOException {
    this.dir = dir;
    this.keep = keep;
    directory = new ClusterDirectory(dir.resolve("cluster"));
    int port = FreePorts.base(ClusterSettings.PORTS_FOR_MASTERS + SERVERS);
    settings =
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
  }

  Path dir() {
    return dir;
  }

  ClusterDirectory directory() {
    return directory;
  }

  ClusterSettings settings() {
    return settings;
  }

  /**
   * Starts the missing servers, like {@code up --processes --detach}, and waits until all are
   * ready.
   */
  void up() throws IOException, InterruptedException {
    starting.lock();
    try {
      requireNotStopped();
      startMissing();
    } catch (IOException e) {
      requireNotStopped(); // the killed servers are not the cause
      throw e;
    } finally {
      starting.unlock();
    }
  }

  private void requireNotStopped() throws FailedException {
    if (stopped) {
      throw new FailedException("The demo was interrupted");
    }
  }

  private void startMissing() throws IOException, InterruptedException {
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
    awaitExit(process, name);
  }

  /**
   * Kills all processes and deletes the directory, unless --keep was given. After a signal, the
   * demo's other threads are still running.
   */
  void clean() {
    if (keep) {
      return;
    }
    stopped = true;
    try {
      // A start that is in progress fails when it finds its servers dead.
      while (!starting.tryLock(KILL_INTERVAL_MS, TimeUnit.MILLISECONDS)) {
        killServers();
      }
      try {
        killServers();
      } finally {
        starting.unlock();
      }
      deleteDirectory();
    } catch (IOException e) {
      throw new UncheckedIOException("The demo could not remove " + dir, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** The servers are this process's only children. One that is starting has no pid file yet. */
  private static void killServers() throws IOException {
    List<ProcessHandle> servers = ProcessHandle.current().children().toList();
    servers.forEach(ProcessHandle::destroyForcibly);
    for (ProcessHandle server : servers) {
      awaitExit(server, "Process " + server.pid());
    }
  }

  private static void awaitExit(ProcessHandle process, String name) throws IOException {
    if (!Processes.ended(process, KILL_TIMEOUT.toNanos())) {
      throw new FailedException(name + " did not exit");
    }
  }

  private void deleteDirectory() throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        LocalFiles.delete(dir);
        return;
      } catch (DirectoryNotEmptyException e) { // a step of the demo has just added a file
        if (attempt == MAX_DELETIONS) {
          throw e;
        }
      }
    }
  }
}
