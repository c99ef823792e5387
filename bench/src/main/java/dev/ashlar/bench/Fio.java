package dev.ashlar.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/** Runs fio and reads its results. */
final class Fio {
  private static final Duration JOB_TIMEOUT = Duration.ofHours(24);

  // Columns of fio's terse output, version 3: two sections, and offsets within a section.
  private static final int READ_SECTION = 5;
  private static final int WRITE_SECTION = 46;
  private static final int KIB = 0;
  private static final int KIB_PER_SECOND = 1;
  private static final int IOPS = 2;
  private static final int MAX_LATENCY = 9;
  private static final int PERCENTILES = 12;

  private Fio() {}

  static boolean isInstalled() {
    return isInstalled("fio");
  }

  static boolean isInstalled(String program) {
    return Arrays.stream(System.getenv().getOrDefault("PATH", "").split(":", -1))
        .anyMatch(directory -> Files.isExecutable(Path.of(directory, program)));
  }

  /** Runs one job. A job that writes ends with a flush, which counts towards its time. */
  static Result run(String name, List<String> job, Path output)
      throws IOException, InterruptedException {
    return run(name, job, output, Map.of());
  }

  static Result run(String name, List<String> job, Path output, Map<String, String> environment)
      throws IOException, InterruptedException {
    List<String> command =
        new ArrayList<>(
            List.of(
                "fio", "--name=bench", "--minimal", "--percentile_list=50:99", "--end_fsync=1"));
    command.addAll(job);
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().putAll(environment);
    Process fio = builder.redirectOutput(output.toFile()).start();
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
    int section =
        number(columns[WRITE_SECTION]) > number(columns[READ_SECTION])
            ? WRITE_SECTION
            : READ_SECTION;
    return Result.of(name)
        .with("IOPS", total(columns, IOPS))
        .with("MB/s", total(columns, KIB_PER_SECOND) * 1024 / 1e6)
        .with("MiB", total(columns, KIB) / 1024)
        .with("p50-ms", number(columns[section + PERCENTILES]) / 1000)
        .with("p99-ms", number(columns[section + PERCENTILES + 1]) / 1000)
        .with("max-ms", number(columns[section + MAX_LATENCY]) / 1000);
  }

  private static double total(String[] columns, int offset) {
    return number(columns[READ_SECTION + offset]) + number(columns[WRITE_SECTION + offset]);
  }

  private static double number(String column) {
    return Double.parseDouble(column.substring(column.indexOf('=') + 1));
  }
}
