package dev.ashlar.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** An {@code ashlar nbd} process and the fio jobs that run against it. */
final class BenchGateway implements AutoCloseable {
  private static final Duration START_TIMEOUT = Duration.ofMinutes(1);

  private final Settings settings;
  private final BenchCluster cluster;
  private final int port;
  private final Process process;
  private int jobs;

  BenchGateway(Settings settings, BenchCluster cluster) throws IOException, InterruptedException {
    this.settings = settings;
    this.cluster = cluster;
    port = BenchCluster.freePort();
    Path log = settings.dir().resolve("nbd.log");
    process =
        new ProcessBuilder(
                settings.program(),
                "nbd",
                "--cluster",
                cluster.address(),
                "--listen",
                "127.0.0.1:" + port)
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
    long start = System.nanoTime();
    while (!Files.readString(log).contains("Serving volumes")) {
      if (process.waitFor(50, TimeUnit.MILLISECONDS)
          || System.nanoTime() - start > START_TIMEOUT.toNanos()) {
        process.destroyForcibly();
        throw new IOException("The gateway did not start: " + Files.readString(log));
      }
    }
  }

  Result fio(String name, String volume, String options) throws IOException, InterruptedException {
    List<String> job =
        new ArrayList<>(
            List.of(
                "--ioengine=nbd",
                "--randseed=" + ++jobs,
                "--uri=nbd://127.0.0.1:" + port + "/" + volume));
    job.addAll(List.of(options.split(" ", -1)));
    ResourceUsage servers = cluster.usage();
    ResourceUsage gateway = usage();
    return Fio.run(name, job, settings.dir().resolve("fio.out"))
        .with("gateway-cpu-s", usage().since(gateway).cpuSeconds())
        .with("servers-cpu-s", cluster.usage().since(servers).cpuSeconds());
  }

  private ResourceUsage usage() {
    return ResourceUsage.of(List.of(process.pid()), settings.dir());
  }

  double peakResidentMib() throws IOException {
    return ResourceUsage.peakResidentMib(process.pid());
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
