package dev.ashlar.launcher.local;

import dev.ashlar.cli.FailedException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/** Starts, finds and stops the processes of a local cluster. */
public final class Processes {
  static final Duration STOP_TIMEOUT = Duration.ofSeconds(20);
  private static final int LAST_LINES = 5;
  private static final long PORT_POLL_MS = 20;
  private static final int PORT_CONNECT_MS = 200;

  private Processes() {}

  /** Starts a background process, and redirects its output to a file. */
  static Process start(List<String> command, Path console) throws IOException {
    return new ProcessBuilder(command)
        .redirectInput(new java.io.File("/dev/null"))
        .redirectErrorStream(true)
        .redirectOutput(console.toFile())
        .start();
  }

  /**
   * Waits until all these loopback ports accept connections, a process has died, or the timeout has
   * passed.
   *
   * @param dead describes a process that has exited, or returns an empty string
   */
  static void awaitPorts(List<Integer> ports, Duration timeout, Supplier<String> dead)
      throws InterruptedException {
    long deadline = System.nanoTime() + timeout.toNanos();
    for (int port : ports) {
      while (!listens(port) && dead.get().isEmpty() && deadline - System.nanoTime() > 0) {
        TimeUnit.MILLISECONDS.sleep(PORT_POLL_MS);
      }
    }
  }

  private static boolean listens(int port) {
    try (Socket socket = new Socket()) {
      socket.connect(
          new InetSocketAddress(InetAddress.getLoopbackAddress(), port), PORT_CONNECT_MS);
      return true;
    } catch (IOException e) {
      return false; // not listening yet
    }
  }

  /**
   * Sends SIGTERM, and SIGKILL to the processes that have not exited in time.
   *
   * @return the names of those that had to be killed
   */
  static List<String> stop(Map<String, ProcessHandle> processes, Duration timeout)
      throws IOException {
    processes.values().forEach(ProcessHandle::destroy);
    long deadline = System.nanoTime() + timeout.toNanos();
    List<String> killed = new ArrayList<>();
    for (Map.Entry<String, ProcessHandle> e : processes.entrySet()) {
      if (!ended(e.getValue(), deadline - System.nanoTime())) {
        e.getValue().destroyForcibly();
        killed.add(e.getKey());
      }
    }
    for (String name : killed) {
      ProcessHandle process = processes.get(name);
      if (process != null && !ended(process, STOP_TIMEOUT.toNanos())) {
        throw new FailedException(
            "Process "
                + process.pid()
                + " ("
                + name
                + ") did not exit after SIGKILL: it may be blocked on disk I/O");
      }
    }
    return killed;
  }

  /** Waits for a process to exit, and returns whether it has. */
  public static boolean ended(ProcessHandle process, long waitNs) throws IOException {
    try {
      process.onExit().get(Math.max(0, waitNs), TimeUnit.NANOSECONDS);
      return true;
    } catch (TimeoutException e) {
      return !process.isAlive();
    } catch (ExecutionException e) {
      throw new IOException("Cannot wait for process " + process.pid(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new FailedException("Interrupted while waiting for processes to exit", e);
    }
  }

  /** Fails if one of the ports is in use. */
  static void requireFreePorts(List<Integer> ports) throws FailedException {
    for (int port : ports) {
      if (!FreePorts.isFree(ClusterSettings.HOST, port)) {
        throw new FailedException(
            "Port "
                + port
                + " of "
                + ClusterSettings.HOST
                + " is in use by another program: stop that program, or choose other ports with --port (in a new --dir)");
      }
    }
  }

  /** The last lines of a file, for a message; empty if there are none. */
  static String tail(Path file) {
    try {
      List<String> lines = Files.readAllLines(file);
      return String.join(" | ", lines.subList(Math.max(0, lines.size() - LAST_LINES), lines.size()))
          .strip();
    } catch (IOException e) {
      return "";
    }
  }
}
