package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * The CPU cost of metrics. Two clusters, one with --http on every process and one without, take
 * turns at the same small requests, so that both see the same machine. The load is synthetic.
 */
@NullMarked
final class MetricsCase {
  static final String NAME = "metrics";

  private static final Duration SCRAPE_INTERVAL = Duration.ofSeconds(15);
  private static final int WARM_UP_SCRAPES = 10;
  private static final int FILES_PER_TURN = 64;
  private static final int FILE_BYTES = 16 << 10;
  private static final int READS_PER_FILE = 8;

  private final Settings settings;
  private final int processes;
  private final int portsPerCluster;
  private final int firstHttpPort;
  private final byte[] content = new byte[FILE_BYTES];
  private int turns;

  MetricsCase(Settings settings) {
    this.settings = settings;
    processes = settings.masters() + settings.servers();
    portsPerCluster = 10 + settings.servers();
    firstHttpPort = settings.port() + 2 * portsPerCluster;
    new Random(7).nextBytes(content);
  }

  /** Measures --repeat scrape intervals, after one that warms up. */
  void run(Consumer<Result> out) throws IOException, InterruptedException {
    try (BenchCluster off = BenchCluster.withHttp(settings, settings.port(), "off");
        BenchCluster on =
            BenchCluster.withHttp(
                settings, settings.port() + portsPerCluster, "127.0.0.1:" + firstHttpPort)) {
      off.up();
      on.up();
      compare(off, on, out);
    }
  }

  private void compare(BenchCluster off, BenchCluster on, Consumer<Result> out)
      throws IOException, InterruptedException {
    try (AshlarFileSystem plain = off.connect();
        AshlarFileSystem observed = on.connect();
        HttpClient http = HttpClient.newHttpClient()) {
      List<AshlarFileSystem> clients = List.of(plain, observed);
      takeTurn(clients);
      for (int i = 0; i < WARM_UP_SCRAPES; i++) {
        scrape(http);
      }
      loadForOneInterval(clients);
      Cpu offStart = Cpu.of(off);
      Cpu onStart = Cpu.of(on);
      for (int i = 1; i <= settings.repeat(); i++) {
        Cpu offBefore = Cpu.of(off);
        Cpu onBefore = Cpu.of(on);
        int turnsBefore = turns;
        scrape(http);
        loadForOneInterval(clients);
        Cpu cpuWithout = Cpu.of(off).since(offBefore);
        Cpu cpuWith = Cpu.of(on).since(onBefore);
        out.accept(
            result("metrics, interval " + i, cpuWithout, cpuWith)
                .with("files", (turns - turnsBefore) * FILES_PER_TURN));
      }
      out.accept(
          result("metrics, all intervals", Cpu.of(off).since(offStart), Cpu.of(on).since(onStart)));
    }
  }

  private static Result result(String name, Cpu off, Cpu on) {
    return Result.of(name)
        .with("off-cpu-s", off.total)
        .with("on-cpu-s", on.total)
        .with("off-jit-s", off.jit)
        .with("on-jit-s", on.jit)
        .with("scrape-cpu-s", on.http)
        .with("overhead-%", 100 * (on.total / off.total - 1))
        .with("without-jit-%", 100 * ((on.total - on.jit) / (off.total - off.jit) - 1));
  }

  /** CPU seconds of all servers, and the shares of their compiler and HTTP threads. */
  private record Cpu(double total, double jit, double http) {
    static Cpu of(BenchCluster cluster) throws IOException {
      double jit = 0;
      double http = 0;
      for (long pid : cluster.pids()) {
        try (Stream<Path> threads = Files.list(Path.of("/proc/" + pid + "/task"))) {
          for (Path thread : threads.toList()) {
            jit += secondsIfNamed(thread, "Compiler");
            http += secondsIfNamed(thread, "http-");
          }
        }
      }
      return new Cpu(cluster.usage().cpuSeconds(), jit, http);
    }

    private static double secondsIfNamed(Path thread, String part) {
      try {
        return Files.readString(thread.resolve("comm")).contains(part)
            ? Long.parseLong(Files.readString(thread.resolve("schedstat")).split(" ", -1)[0]) / 1e9
            : 0;
      } catch (IOException e) {
        return 0; // the thread has ended
      }
    }

    Cpu since(Cpu before) {
      return new Cpu(total - before.total, jit - before.jit, http - before.http);
    }
  }

  private void loadForOneInterval(List<AshlarFileSystem> clients) throws IOException {
    long start = System.nanoTime();
    while (System.nanoTime() - start < SCRAPE_INTERVAL.toNanos()) {
      takeTurn(clients);
    }
  }

  private void takeTurn(List<AshlarFileSystem> clients) throws IOException {
    int turn = turns++;
    for (AshlarFileSystem fs : turn % 2 == 0 ? clients : clients.reversed()) {
      Parallel.run(
          settings.threads(),
          FILES_PER_TURN,
          i -> {
            String name = turn + "-" + i;
            BasicCases.putSmall(fs, Attr.ROOT, name, content);
            for (int read = 0; read < READS_PER_FILE; read++) {
              BasicCases.getSmall(fs, "/" + name, content);
            }
          });
    }
  }

  private void scrape(HttpClient http) throws IOException, InterruptedException {
    for (int i = 0; i < processes; i++) {
      URI uri = URI.create("http://127.0.0.1:" + (firstHttpPort + i) + "/metrics");
      HttpResponse<String> response =
          http.send(
              HttpRequest.newBuilder(uri).timeout(SCRAPE_INTERVAL).build(),
              HttpResponse.BodyHandlers.ofString());
      if (response.statusCode() != 200) {
        throw new IOException(uri + " answered: " + response.body());
      }
    }
  }
}
