package dev.ashlar.bench;

import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.Policy;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Measures the space of a volume after overwrites, and the memory of its NBD gateway. */
final class VolumeSpaceCase {
  private static final String VOLUME = "bench";
  private static final String THIN_VOLUME = "bench-thin";
  private static final int OVERWRITES = 3;
  private static final Duration DELETION_WAIT = Duration.ofSeconds(10);

  private static final int SETTLE_SECONDS = 60;

  private final Settings settings;
  private final BenchCluster cluster;
  private final Consumer<Result> out;
  private final long initialBytes;

  VolumeSpaceCase(Settings settings, BenchCluster cluster, Consumer<Result> out)
      throws IOException {
    this.settings = settings;
    this.cluster = cluster;
    this.out = out;
    initialBytes = diskBytes();
  }

  void run() throws IOException, InterruptedException {
    try (BenchGateway gateway = new BenchGateway(settings, cluster)) {
      long otherBytes = awaitEarlierDeletions();
      cluster.run("volume", "create", VOLUME, Long.toString(settings.bytes()));
      out.accept(gateway.fio("volume fill", VOLUME, "--rw=write --bs=1m --iodepth=16"));
      overwrite(gateway, otherBytes);

      out.accept(
          Result.of("volume gateway, overwrites").with("peak-rss-MiB", gateway.peakResidentMib()));
    }
    cluster.run("volume", "rm", VOLUME, "--discard");
    thin();
  }

  /** Waits until what was written since the constructor is gone, and returns the bytes in use. */
  private long awaitEarlierDeletions() throws IOException, InterruptedException {
    long used = diskBytes();
    for (int i = 0; i < SETTLE_SECONDS && used > initialBytes + settings.bytes() / 20; i++) {
      TimeUnit.SECONDS.sleep(1);
      used = diskBytes();
    }
    return used;
  }

  /** Each pass writes every block once, in a new random order, while the cleaner runs. */
  private void overwrite(BenchGateway gateway, long otherBytes)
      throws IOException, InterruptedException {
    for (int pass = 1; pass <= OVERWRITES; pass++) {
      out.accept(
          gateway.fio(
              "volume random overwrite, pass " + pass,
              VOLUME,
              "--rw=randwrite --bs=4k --iodepth=16"));
    }
    Policy policy = Policy.parse(settings.policy());
    double encodedBytes = (double) settings.bytes() * policy.width() / policy.k();
    Result space =
        Result.of("volume space / encoded live data")
            .with("at-once", (diskBytes() - otherBytes) / encodedBytes);
    long seconds = Math.min(DELETION_WAIT.toSeconds(), settings.seconds());
    TimeUnit.SECONDS.sleep(seconds);
    out.accept(space.with("after-" + seconds + "-s", (diskBytes() - otherBytes) / encodedBytes));
  }

  /** Scatters writes over 1 TiB through a new gateway. */
  private void thin() throws IOException, InterruptedException {
    cluster.run("volume", "create", THIN_VOLUME, "1t");
    try (BenchGateway gateway = new BenchGateway(settings, cluster)) {
      Result result =
          gateway.fio(
              "volume 1 TiB, scattered writes",
              THIN_VOLUME,
              "--rw=randwrite --bs=4k --iodepth=16 --norandommap --io_size="
                  + settings.scatteredWrites() * 4096L);
      out.accept(
          result
              .with("writes", settings.scatteredWrites())
              .with("peak-rss-MiB", gateway.peakResidentMib()));
    }
    cluster.run("volume", "rm", THIN_VOLUME, "--discard");
  }

  /** The bytes that the local file system has allocated to the chunk servers. */
  private long diskBytes() throws IOException {
    // Files vanish while it runs, so its exit code says nothing.
    String output =
        Programs.run(List.of("du", "-sk", settings.dir().resolve("servers").toString())).output();
    return Long.parseLong(output.split("\t", -1)[0]) << 10;
  }
}
