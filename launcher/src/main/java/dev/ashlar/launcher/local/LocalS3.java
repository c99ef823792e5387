package dev.ashlar.launcher.local;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.process.JavaCommand;
import dev.ashlar.cli.process.PidFile;
import dev.ashlar.client.AccessKeys;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.protocol.message.AccessKey;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The S3 gateway of {@code up --s3}, in a process of its own. The file {@code s3.env} has its
 * endpoint and its key, and makes every later {@code up} start it too.
 */
record LocalS3(ClusterDirectory directory, ClusterSettings settings) {
  static final String NAME = "s3";

  /** The gateway's port is below the masters', because the ports above grow with the servers. */
  private static final int PORT_OFFSET = -1;

  private static final JavaCommand.Memory MEMORY = new JavaCommand.Memory(512, 32, 512);

  /** Makes glibc return freed buffers to the system, as in bin/ashlar. */
  private static final List<String> MALLOC_SETTINGS =
      List.of("env", "MALLOC_ARENA_MAX=2", "MALLOC_MMAP_THRESHOLD_=131072");

  private static final Duration START_TIMEOUT = Duration.ofSeconds(60);
  private static final String KEY_VARIABLE = "export AWS_ACCESS_KEY_ID=";

  private Path environment() {
    return directory.root().resolve("s3.env");
  }

  boolean wasUsed() {
    return Files.exists(environment());
  }

  /** Starts the gateway unless it runs, and prints how to use it. The cluster must be ready. */
  void start(PrintStream out) throws IOException, InterruptedException {
    int port = settings.port() + PORT_OFFSET;
    String address = ClusterSettings.HOST + ":" + port;
    List<String> lines = provideKey("http://" + address);
    if (!directory.processes().containsKey(NAME)) {
      Processes.requireFreePorts(List.of(port));
      List<String> command = new ArrayList<>(MALLOC_SETTINGS);
      command.addAll(
          JavaCommand.s3Gateway(
              MEMORY,
              List.of(
                  "s3",
                  "--cluster",
                  settings.address(),
                  "--listen",
                  address,
                  new LocalCredentials(directory, settings).flag(LocalCredentials.ADMIN))));
      Process process = Processes.start(command, directory.log(NAME));
      new PidFile(directory.pid(NAME)).claim(process.pid());
      Processes.awaitPorts(List.of(port), START_TIMEOUT, () -> process.isAlive() ? "" : NAME);
      if (!process.isAlive()) {
        throw new FailedException(
            "The S3 gateway did not start: " + Processes.tail(directory.log(NAME)));
      }
      out.println("Started the S3 gateway.");
    }
    out.println(
        "S3 is at http://" + address + ". These settings are also in " + environment() + ":");
    lines.forEach(line -> out.println("  " + line));
    out.flush();
  }

  /** Keeps the stored key while the cluster has it. */
  private List<String> provideKey(String endpoint) throws IOException {
    List<String> stored = wasUsed() ? Files.readAllLines(environment()) : List.of();
    try (AshlarFileSystem fs = new LocalCredentials(directory, settings).connect()) {
      List<AccessKey> keys = fs.accessKeys().list();
      if (keys.stream().anyMatch(key -> stored.contains(KEY_VARIABLE + key.id()))) {
        return stored;
      }
      Set<String> taken = keys.stream().map(AccessKey::name).collect(Collectors.toSet());
      String name = "local";
      for (int i = 2; taken.contains(name); i++) {
        name = "local-" + i;
      }
      AccessKeys.Created created = fs.accessKeys().create(name, List.of(), false);
      List<String> lines =
          List.of(
              "export AWS_ENDPOINT_URL=" + endpoint,
              "export AWS_DEFAULT_REGION=us-east-1",
              KEY_VARIABLE + created.key().id(),
              "export AWS_SECRET_ACCESS_KEY=" + created.secret());
      Path fresh = Files.createTempFile(directory.root(), ".s3", ""); // readable only by its owner
      AtomicFile.install(Files.write(fresh, lines), environment());
      return lines;
    }
  }

  void stop() throws IOException {
    Map<String, ProcessHandle> running = directory.processes();
    running.keySet().retainAll(Set.of(NAME));
    var _ = Processes.stop(running, Processes.STOP_TIMEOUT);
  }
}
