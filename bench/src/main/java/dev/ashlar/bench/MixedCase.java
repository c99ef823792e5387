package dev.ashlar.bench;

import static dev.ashlar.bench.BasicCases.getSmall;
import static dev.ashlar.bench.BasicCases.putSmall;

import dev.ashlar.bench.Parallel.Times;
import dev.ashlar.client.AshlarFileSystem;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;

/**
 * A mixed workload: 40 % small gets, 25 % small puts, 20 % lookups, 10 % gets of 4 MiB and 5 % puts
 * of 4 MiB.
 */
final class MixedCase {
  private static final int SMALL_BYTES = 16 << 10;
  private static final int LARGE_BYTES = 4 << 20;
  private static final int LARGE_FILES = 20;

  private final Settings settings;
  private final BenchCluster cluster;
  private final Consumer<Result> out;
  private final byte[] smallContent = new byte[SMALL_BYTES];
  private final byte[] largeContent = new byte[LARGE_BYTES];
  private final Map<String, ConcurrentLinkedQueue<Long>> nanos = new ConcurrentHashMap<>();

  MixedCase(Settings settings, BenchCluster cluster, Consumer<Result> out) {
    this.settings = settings;
    this.cluster = cluster;
    this.out = out;
    new Random(3).nextBytes(smallContent);
    new Random(3).nextBytes(largeContent);
  }

  void run() throws IOException {
    try (AshlarFileSystem files = cluster.connect()) {
      String path = "/mixed-" + System.nanoTime();
      long dir = files.mkdirs(path, 0755).inode();
      int small = settings.files();
      Parallel.run(settings.threads(), small, i -> putSmall(files, dir, "s" + i, smallContent));
      Parallel.run(
          settings.threads(), LARGE_FILES, i -> putSmall(files, dir, "l" + i, largeContent));
      Parallel.Operation any =
          i -> {
            SplittableRandom random = new SplittableRandom(i);
            int kind = random.nextInt(100);
            int one = random.nextInt(small);
            long start = System.nanoTime();
            String name;
            if (kind < 40) {
              name = "get 16 KiB";
              getSmall(files, path + "/s" + one, smallContent);
            } else if (kind < 65) {
              name = "put 16 KiB";
              putSmall(files, dir, "n" + i, smallContent);
            } else if (kind < 85) {
              name = "stat";
              files.lookup(dir, "s" + one);
            } else if (kind < 95) {
              name = "get 4 MiB";
              getSmall(files, path + "/l" + one % LARGE_FILES, largeContent);
            } else {
              name = "put 4 MiB";
              putSmall(files, dir, "m" + i, largeContent);
            }
            nanos
                .computeIfAbsent(name, _ -> new ConcurrentLinkedQueue<>())
                .add(System.nanoTime() - start);
          };
      int count = settings.files() * 4;
      Result all = cluster.measure("mixed", "op", settings.threads(), count, any);
      out.accept(all);
      for (String name : List.of("get 16 KiB", "put 16 KiB", "stat", "get 4 MiB", "put 4 MiB")) {
        long[] sorted =
            nanos.getOrDefault(name, new ConcurrentLinkedQueue<>()).stream()
                .mapToLong(Long::longValue)
                .sorted()
                .toArray();
        out.accept(
            new Times(count / all.figure("per-s"), sorted).into(Result.of("  of it " + name)));
      }
    }
  }
}
