package dev.ashlar.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** An {@code ashlar nbd} process and the fio jobs that run against it. */
final class BenchGateway implements AutoCloseable {
  private static final Duration START_TIMEOUT = Duration.ofMinutes(1);
  private static final Duration JOB_TIMEOUT = Duration.ofHours(24);

  // Columns of fio's terse output, version 3: two sections, and offsets within a section.
  private static final int READ_SECTION = 5;
  private static final int WRITE_SECTION = 46;
  private static final int KIB_PER_SECOND = 1;
  private static final int IOPS = 2;
  private static final int PERCENTILES = 12;

  private final Settings settings;
  private final BenchCluster cluster;
  private final Path socket;
  private final Process process;
  private int jobs;

  BenchGateway(Settings settings, BenchCluster cluster) throws IOException, InterruptedException {
    this.settings = settings;
    this.cluster = cluster;
    socket = settings.dir().resolve("nbd.sock").toAbsolutePath();
    Path log = settings.dir().resolve("nbd.log");
    process =
        new ProcessBuilder(
                settings.program(),
                "nbd",
                "--cluster",
                cluster.address(),
                "--socket",
                socket.toString())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
    long start = System.nanoTime();
    while (!Files.exists(socket)) {
      if (process.waitFor(50, TimeUnit.MILLISECONDS)
          || System.nanoTime() - start > START_TIMEOUT.toNanos()) {
        process.destroyForcibly();
        throw new IOException("The gateway did not start: " + Files.readString(log));
      }
    }
  }

  static boolean fioIsInstalled() {
    return Arrays.stream(System.getenv().getOrDefault("PATH", "").split(":", -1))
        .anyMatch(directory -> Files.isExecutable(Path.of(directory, "fio")));
  }

  /** Runs one job. A job that writes ends with a flush, which counts towards its time. */
  Result fio(String name, String volume, String options) throws IOException, InterruptedException {
    List<String> command =
        new ArrayList<>(
            List.of(
                "fio",
                "--name=bench",
                "--ioengine=nbd",
                "--minimal",
                "--percentile_list=50:99",
                "--end_fsync=1",
                "--randseed=" + ++jobs,
                "--uri=nbd+unix:///" + volume + "?socket=" + socket));
    command.addAll(List.of(options.split(" ", -1)));
    Path output = settings.dir().resolve("fio.out");
    Usage servers = cluster.usage();
    Usage gateway = usage();
    Process fio =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      if (!fio.waitFor(JOB_TIMEOUT) || fio.exitValue() != 0) {
        throw new IOException(String.join(" ", command) + " failed: " + Files.readString(output));
      }
    } finally {
      fio.destroy();
    }
    String[] columns =
        Files.readAllLines(output).stream()
            .filter(line -> line.startsWith("3;"))
            .findFirst()
            .orElseThrow(() -> new IOException("fio printed no result"))
            .split(";", -1);
    int section = columns[WRITE_SECTION].equals("0") ? READ_SECTION : WRITE_SECTION;
    return Result.of(name)
        .with("IOPS", number(columns[section + IOPS]))
        .with("MB/s", number(columns[section + KIB_PER_SECOND]) * 1024 / 1e6)
        .with("p50-ms", number(columns[section + PERCENTILES]) / 1000)
        .with("p99-ms", number(columns[section + PERCENTILES + 1]) / 1000)
        .with("gateway-cpu-s", usage().since(gateway).cpuSeconds())
        .with("servers-cpu-s", cluster.usage().since(servers).cpuSeconds());
  }

  private static double number(String column) {
    return Double.parseDouble(column.substring(column.indexOf('=') + 1));
  }

  private Usage usage() {
    return Usage.of(List.of(process.pid()), settings.dir());
  }

  double peakResidentMib() throws IOException {
    return Files.readAllLines(Path.of("/proc/" + process.pid() + "/status")).stream()
        .filter(line -> line.startsWith("VmHWM:"))
        .mapToDouble(line -> Long.parseLong(line.replaceAll("\\D", "")) / 1024.0)
        .sum();
  }

  @Override
  public void close() {
    process.destroy();
    process
        .onExit()
        .completeOnTimeout(process, START_TIMEOUT.toSeconds(), TimeUnit.SECONDS)
        .join()
        .destroyForcibly();
  }
}
