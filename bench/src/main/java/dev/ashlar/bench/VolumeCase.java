package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;

/**
 * Runs the work of a virtual machine or database with fio through an NBD gateway. Each job is a new
 * connection, and so starts with a cold map.
 */
@NullMarked
final class VolumeCase {
  static final int DEFAULT_MIB = 2048;
  static final int DEFAULT_SECONDS = 12;
  static final int DEFAULT_SERVERS = 7;

  private static final String VOLUME = "bench";
  private static final String FILE = "/beside-volume";
  private static final String WRITE = "--rw=write --bs=1m --iodepth=8";
  private static final String READ = "--rw=read --bs=1m --iodepth=8";
  private static final String RANDOM_READ = "--rw=randread --bs=4k --iodepth=";
  private static final String FLUSHED_WRITE = "--rw=randwrite --bs=4k --fsync=1";

  private final Settings settings;
  private final BenchCluster cluster;
  private final Consumer<Result> out;

  /** In MB/s; 0 if not measured. */
  private double putRate;

  private double getRate;

  @FunctionalInterface
  private interface Jobs {
    void run(BenchGateway gateway) throws IOException, InterruptedException;
  }

  VolumeCase(Settings settings, BenchCluster cluster, Consumer<Result> out) {
    this.settings = settings;
    this.cluster = cluster;
    this.out = out;
  }

  /** Like {@link #run}, and compares the sequential jobs with a put and a get of the same size. */
  void runBesidePutAndGet(Path source) throws IOException, InterruptedException {
    putRate = rate(cluster.run("put", source.toString(), FILE));
    getRate = rate(cluster.run("get", FILE, "-"));
    run();
    cluster.run("rm", FILE);
  }

  private double rate(Testbed.Timed command) {
    return settings.bytes() / 1e6 / command.wallSeconds();
  }

  private static Result beside(Result job, String command, double rate) {
    return rate == 0
        ? job
        : job.with(command + "-MB/s", rate).with("of-" + command, job.figure("MB/s") / rate);
  }

  void run() throws IOException, InterruptedException {
    cluster.run("volume", "create", VOLUME, Long.toString(settings.bytes()));
    withGateway(gateway -> {
      job(gateway, "fill (warm-up)", WRITE);
      for (int i = 0; i < settings.repeat(); i++) {
        freshVolume(gateway);
        smallWrites(gateway);
        agedVolume(gateway);
      }
      out.accept(Result.of("volume gateway").with("peak-rss-MiB", gateway.peakResidentMib()));
      stall(gateway, "chunk server", "server-1");
      if (settings.masters() >= 3) {
        stall(gateway, "leader", leader());
      }
    });
  }

  /** Measures only the flushed writes, on a fully written volume. */
  void runFsync(Path source) throws IOException, InterruptedException {
    cluster.run("volume", "import", source.toString(), VOLUME);
    withGateway(gateway -> {
      for (int i = 0; i < settings.repeat(); i++) {
        job(gateway, "flushed writes, depth 1", FLUSHED_WRITE + timed(1));
      }
    });
  }

  private void withGateway(Jobs jobs) throws IOException, InterruptedException {
    try (BenchGateway gateway = new BenchGateway(settings, cluster)) {
      jobs.run(gateway);
    }
    cluster.run("volume", "rm", VOLUME, "--discard");
  }

  private void freshVolume(BenchGateway gateway) throws IOException, InterruptedException {
    out.accept(beside(gateway.fio("volume sequential write", VOLUME, WRITE), "put", putRate));
    cluster.dropCaches();
    out.accept(beside(gateway.fio("volume sequential read", VOLUME, READ), "get", getRate));
    cold(gateway, "128 KiB reads, depth 1", "--rw=read --bs=128k" + timed(1));
    job(gateway, "4 KiB reads (warm-up)", RANDOM_READ + 16 + timed(1));
    cold(gateway, "4 KiB reads, depth 16", RANDOM_READ + 16 + timed(1));
    cold(gateway, "4 KiB reads, depth 1", RANDOM_READ + 1 + timed(1));
  }

  private void smallWrites(BenchGateway gateway) throws IOException, InterruptedException {
    job(
        gateway,
        "flushed writes, depth 1",
        FLUSHED_WRITE + " --ramp_time=" + seconds(1.25) + timed(1));
    job(
        gateway,
        "70/30 mix, depth 16",
        "--rw=randrw --rwmixread=70 --bs=8k --iodepth=16 --fsync=8 --ramp_time="
            + seconds(0.4)
            + timed(1));
    job(gateway, "4 KiB writes, depth 16", "--rw=randwrite --bs=4k --iodepth=16" + timed(2.5));
  }

  private void agedVolume(BenchGateway gateway) throws IOException, InterruptedException {
    String read = READ + " --runtime=" + seconds(5.0 / 3);
    cold(gateway, "aged read", read);
    TimeUnit.SECONDS.sleep(seconds(5));
    cold(gateway, "aged read, after a pause", read);
  }

  /** Freezes a server in the middle of flushed writes. The longest write is the result. */
  private void stall(BenchGateway gateway, String role, String server)
      throws IOException, InterruptedException {
    FutureTask<Boolean> freeze =
        new FutureTask<>(() -> {
          TimeUnit.SECONDS.sleep(seconds(0.4));
          cluster.signal(server, "STOP");
          return true;
        });
    Thread.ofVirtual().name("bench-freeze").start(freeze);
    try {
      job(gateway, "flushed writes, frozen " + role, FLUSHED_WRITE + timed(1.25));
      var _ = freeze.get(); // bounded by the timeout of the command
    } catch (ExecutionException e) {
      throw new IOException("Cannot freeze " + server + ": " + e.getMessage(), e);
    } finally {
      freeze.cancel(true);
      cluster.signal(server, "CONT");
    }
    cluster.run("wait-healthy");
  }

  private String leader() throws IOException {
    try (AshlarFileSystem files = cluster.connect()) {
      return files.admin().status().leader();
    }
  }

  private void cold(BenchGateway gateway, String name, String options)
      throws IOException, InterruptedException {
    cluster.dropCaches();
    job(gateway, name, options);
  }

  private void job(BenchGateway gateway, String name, String options)
      throws IOException, InterruptedException {
    out.accept(gateway.fio("volume " + name, VOLUME, options));
  }

  private String timed(double factor) {
    return " --time_based --runtime=" + seconds(factor);
  }

  private long seconds(double factor) {
    return Math.max(1, Math.round(factor * settings.seconds()));
  }
}
