package dev.ashlar.launcher.local;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.process.PidFile;
import dev.ashlar.linux.LocalFiles;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/** The directory layout of a local cluster; see docs/start/LOCAL-CLUSTER.md. */
public record ClusterDirectory(Path root) {
  public static final String DEFAULT = "ashlar-data";

  /**
   * @param text the value of --dir
   */
  static ClusterDirectory of(String text) {
    return new ClusterDirectory(Path.of(text).toAbsolutePath().normalize());
  }

  public Path settings() {
    return root.resolve("cluster.properties");
  }

  public Path pid(String name) {
    return root.resolve("pids").resolve(name);
  }

  public Path ca() {
    return root.resolve("ca");
  }

  public Path credentials(String name) {
    return root.resolve("credentials").resolve(name);
  }

  Path pids() {
    return root.resolve("pids");
  }

  public Path log(String name) {
    return root.resolve("logs").resolve(name + ".log");
  }

  /** The file for a process's standard output and error, such as JVM crash messages. */
  Path console(String name) {
    return root.resolve("logs").resolve(name + ".console");
  }

  Path masters() {
    return root.resolve("masters");
  }

  public Path master(String name) {
    return masters().resolve(name);
  }

  /**
   * @param disk from 1
   */
  public Path disk(String server, int disk) {
    return root.resolve("servers").resolve(server).resolve("disk-" + disk);
  }

  public void create() throws IOException {
    if (Files.exists(root) && !Files.isDirectory(root)) {
      throw new FailedException(root + " is not a directory: choose another with --dir");
    }
    Files.createDirectories(pids());
    for (String part : new String[] {"logs", "masters", "servers"}) {
      LocalFiles.createPrivateDirectory(root.resolve(part));
    }
  }

  /** Takes the lock that excludes a concurrent {@code up} or {@code down} of this cluster. */
  public Closeable lock() throws IOException {
    FileChannel channel =
        FileChannel.open(
            root.resolve(".lock"),
            StandardOpenOption.CREATE,
            StandardOpenOption.READ,
            StandardOpenOption.WRITE);
    FileLock lock = null;
    try {
      lock = channel.tryLock();
    } catch (OverlappingFileLockException e) {
      throw new FailedException(
          "This process is already starting or stopping the cluster in " + root, e);
    } finally {
      if (lock == null) {
        channel.close();
      }
    }
    if (lock == null) {
      throw new FailedException(
          "Another 'up' or 'down' is running for " + root + ": wait for it to finish");
    }
    try {
      requireOriginal(channel);
    } catch (IOException e) {
      try (channel) {
        throw e;
      }
    }
    return channel;
  }

  /** The lock file records its own device and inode, which a copy of it does not have. */
  private void requireOriginal(FileChannel lock) throws IOException {
    String identity =
        Files.getAttribute(root.resolve(".lock"), "unix:dev")
            + " "
            + Files.getAttribute(root.resolve(".lock"), "unix:ino");
    ByteBuffer own = StandardCharsets.UTF_8.encode(identity);
    ByteBuffer stored = ByteBuffer.allocate(64);
    boolean isCopy = lock.read(stored, 0) > 0 && !stored.flip().equals(own);
    if (isCopy && !processes().isEmpty()) {
      throw new FailedException(
          root
              + " is a copy of the directory of a cluster that still runs: stop that cluster first, with its own --dir");
    }
    if (isCopy || lock.size() == 0) {
      lock.truncate(0).write(own, 0);
    }
  }

  /** The live processes by the names of their pid files, such as {@code server-1}. */
  public Map<String, ProcessHandle> processes() throws IOException {
    Map<String, ProcessHandle> found = new LinkedHashMap<>();
    if (!Files.isDirectory(pids())) {
      return found;
    }
    try (var files = Files.list(pids())) {
      for (Path file : files.sorted().toList()) {
        String name = String.valueOf(file.getFileName());
        Optional<ProcessHandle> process =
            name.startsWith(".") ? Optional.empty() : new PidFile(file).process();
        process.ifPresent(p -> found.put(name, p));
      }
    }
    return found;
  }
}
