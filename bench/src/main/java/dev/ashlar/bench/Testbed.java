package dev.ashlar.bench;

import dev.ashlar.linux.LocalFiles;
import java.io.Closeable;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;

/**
 * A system under measurement: a directory, and the processes, mounts and devices that end with it.
 */
abstract class Testbed implements AutoCloseable, Leftovers.Removable {
  static final long COMMAND_SECONDS = 1800;

  final Path dir;

  /** Newest first. */
  private final Deque<Closeable> resources = new ConcurrentLinkedDeque<>();

  Testbed(Path dir) {
    this.dir = dir;
  }

  /** The additional variables of its commands. */
  abstract Map<String, String> environment();

  /** Releases a resource when the system is removed, after all that are added later. */
  void own(Closeable resource) {
    resources.push(resource);
  }

  /** Starts a process that ends with the system. */
  Process spawn(List<String> command, Path log) throws IOException {
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().putAll(environment());
    return spawn(builder.redirectOutput(Redirect.appendTo(log.toFile())));
  }

  Process spawn(ProcessBuilder builder) throws IOException {
    Process process = builder.start();
    own(() -> kill(process));
    return process;
  }

  static void kill(Process process) {
    var _ =
        process.destroyForcibly().onExit().completeOnTimeout(process, 2, TimeUnit.MINUTES).join();
  }

  void releaseResources() throws IOException {
    while (!resources.isEmpty()) {
      resources.pop().close();
    }
  }

  /** Flushes the local file system, so that earlier writes do not affect the next measurement. */
  void sync() throws IOException {
    execute(List.of("sync", "-f", dir.toString()));
  }

  /** Evicts the files in a directory from the page cache. */
  void evict(Path directory) throws IOException {
    execute(List.of("sync", "-f", directory.toString()));
    execute(
        List.of(
            "find",
            directory.toString(),
            "-ignore_readdir_race",
            "-type",
            "f",
            "-exec",
            "dd",
            "if={}",
            "iflag=nocache",
            "count=0",
            "status=none",
            ";"));
  }

  /** Empties the page cache: all of it as root, otherwise of this cluster's files. */
  void dropCaches() throws IOException {
    try {
      sync();
      Files.writeString(Path.of("/proc/sys/vm/drop_caches"), "3", StandardOpenOption.WRITE);
    } catch (IOException e) {
      evict(dir); // only root may drop all caches
    }
  }

  /** The wall-clock and CPU time of a child process. */
  record Timed(double wallSeconds, double cpuSeconds) {}

  Timed execute(List<String> arguments) throws IOException {
    List<String> command =
        new ArrayList<>(
            List.of("bash", "-c", "TIMEFORMAT='%R %U %S'; time \"$@\" >/dev/null", "time"));
    command.addAll(arguments);
    ProcessBuilder builder = new ProcessBuilder(command).redirectOutput(Redirect.DISCARD);
    builder.environment().putAll(environment());
    Path errors = Files.createTempFile("ashlar-bench", ".err");
    try {
      Process process = builder.redirectError(errors.toFile()).start();
      if (!process.waitFor(COMMAND_SECONDS, TimeUnit.SECONDS) || process.exitValue() != 0) {
        process.destroyForcibly();
        throw new IOException(String.join(" ", arguments) + " failed: " + Files.readString(errors));
      }
      String[] times = Files.readAllLines(errors).getLast().split(" ", -1);
      return new Timed(
          Double.parseDouble(times[0]),
          Double.parseDouble(times[1]) + Double.parseDouble(times[2]));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted", e);
    } finally {
      Files.deleteIfExists(errors);
    }
  }

  @Override
  public void remove() throws IOException {
    releaseResources();
    LocalFiles.delete(dir);
  }

  @Override
  public void close() throws IOException {
    Leftovers.remove(this);
  }
}
