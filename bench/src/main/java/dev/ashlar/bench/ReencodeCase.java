package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.message.JobStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Measures the re-encoding of data that was written during an outage, and the latency of {@code
 * mkdir} meanwhile. In the runs named "apart", the masters have half of the cores to themselves.
 */
record ReencodeCase(Settings settings, BenchCluster cluster, AshlarFileSystem fs) {
  static final String NAME = "reencode";
  private static final int FILES = 16;
  private static final int CORES = Runtime.getRuntime().availableProcessors();
  private static final Duration IDLE = Duration.ofSeconds(5);
  private static final Duration MKDIR_PAUSE = Duration.ofMillis(5);
  private static final int MKDIRS_PER_CHECK = 20;
  private static final Duration TIMEOUT = Duration.ofMinutes(30);

  static void run(Settings settings, Consumer<Result> out) throws IOException {
    try (BenchCluster cluster = BenchCluster.start(settings);
        AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
      Path source = settings.dir().resolve("source");
      BasicCases.makeSource(source, settings.bytes() / FILES);
      ReencodeCase bench = new ReencodeCase(settings, cluster, fs);
      for (int round = 0; round < settings.repeat() * Math.min(CORES, 2); round++) {
        out.accept(bench.measure(source, "/round-" + round, round >= settings.repeat()));
      }
    }
  }

  private Result measure(Path source, String path, boolean apart) throws IOException {
    long dir = fs.mkdirs(path, 0755).inode();
    cluster.kill("server-1").join();
    for (int i = 0; i < FILES; i++) {
      cluster.run("put", source.toString(), path + "/" + i);
    }
    signalMaintenance("STOP"); // so that the work starts with the clock
    cluster.up();
    if (apart) {
      separateMasters();
    }
    cluster.sync();
    long idleEndNs = System.nanoTime() + IDLE.toNanos();
    Parallel.Times idle = mkdirs(dir, () -> System.nanoTime() - idleEndNs > 0);
    double idleBefore = idleCpuSeconds();
    signalMaintenance("CONT");
    Parallel.Times busy = mkdirs(dir, this::isDone);
    double idleShare = (idleCpuSeconds() - idleBefore) / busy.seconds() / CORES;
    return Result.of(apart ? NAME + " apart" : NAME)
        .with("MB/s", settings.bytes() / 1e6 / busy.seconds())
        .with("%-of-cores", 100 * (1 - idleShare))
        .with("idle-mkdir-p99-ms", idle.percentileMs(99))
        .with("mkdir-p99-ms", busy.percentileMs(99));
  }

  /** The time that the machine's cores have been idle or waiting for a disk. */
  private static double idleCpuSeconds() throws IOException {
    String[] ticks = Files.readAllLines(Path.of("/proc/stat")).getFirst().split(" +", -1);
    return (Long.parseLong(ticks[4]) + Long.parseLong(ticks[5])) / 100.0;
  }

  private interface Condition {
    boolean holds() throws IOException;
  }

  private Parallel.Times mkdirs(long dir, Condition done) throws IOException {
    LongStream.Builder nanos = LongStream.builder();
    long startNs = System.nanoTime();
    for (int i = 1; i % MKDIRS_PER_CHECK != 0 || !done.holds(); i++) {
      long beforeNs = System.nanoTime();
      if (beforeNs - startNs > TIMEOUT.toNanos()) {
        throw new IOException("The data is still narrow after " + TIMEOUT.toMinutes() + " minutes");
      }
      fs.mkdir(dir, "d" + beforeNs, 0755);
      nanos.add(System.nanoTime() - beforeNs);
      LockSupport.parkNanos(MKDIR_PAUSE.toNanos());
    }
    return new Parallel.Times(
        (System.nanoTime() - startNs) / 1e9, nanos.build().sorted().toArray());
  }

  private boolean isDone() throws IOException {
    return fs.admin().jobs().stream()
        .filter(job -> job.name().equals("re-encoder"))
        .anyMatch(job -> job.progress().contains(new JobStatus.Count("chunks_left", 0)));
  }

  private List<ProcessHandle> masters() throws IOException {
    List<ProcessHandle> masters = new ArrayList<>();
    for (int i = 1; i <= settings.masters(); i++) {
      masters.add(cluster.process("master-" + i));
    }
    return masters;
  }

  private void signalMaintenance(String signal) throws IOException {
    for (ProcessHandle child : masters().stream().flatMap(ProcessHandle::children).toList()) {
      cluster.execute(List.of("kill", "-" + signal, "" + child.pid()));
    }
  }

  /** Pins the masters and this client to the first half of the cores, and the rest to the other. */
  private void separateMasters() throws IOException {
    List<Long> first = new ArrayList<>(masters().stream().map(ProcessHandle::pid).toList());
    first.add(ProcessHandle.current().pid());
    for (long pid : Stream.concat(cluster.pids().stream(), first.stream()).distinct().toList()) {
      String cores = first.contains(pid) ? "0-" + (CORES / 2 - 1) : CORES / 2 + "-" + (CORES - 1);
      cluster.execute(List.of("taskset", "-acp", cores, "" + pid));
    }
  }
}
