package dev.ashlar.bench;

import dev.ashlar.client.AccessKeys;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileBatch;
import dev.ashlar.s3.S3Gateway;
import java.io.IOException;
import java.net.URI;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import org.apache.commons.cli.ParseException;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Measures the S3 gateway, and another server in turns with it, with the same client. */
@NullMarked
final class S3Case {
  static final String NAME = "s3";
  static final int DEFAULT_KEYS = 1_000_000;
  static final int DEFAULT_CONNECTIONS = 32;
  static final int DEFAULT_MIB = 256;
  private static final int SMALL_BYTES = 16 << 10;
  private static final int LARGE_CONNECTIONS = 4;
  private static final int WARM_UP_ROUNDS = 2;
  private static final int MAX_SMALL_OBJECTS = 10_000;
  private static final int PAGES = 200;
  private static final int OLD_VERSIONS = 100;

  @FunctionalInterface
  private interface Request {
    void send(S3Connection connection, int number) throws IOException;
  }

  private final Settings settings;
  private final BenchCluster cluster;
  private final Consumer<Result> out;
  private final String bucket = "/ashlar-bench-" + System.currentTimeMillis();
  private final byte[] pattern = new byte[1 << 20];

  /** By job and by server, the rate of each round. */
  private final Map<String, Map<String, List<Double>>> rates = new LinkedHashMap<>();

  private S3Case(Settings settings, BenchCluster cluster, Consumer<Result> out) {
    this.settings = settings;
    this.cluster = cluster;
    this.out = out;
    new SplittableRandom(1).nextBytes(pattern);
  }

  /** Reads {@code --peer}, and its key from the usual variables. */
  static S3Connection.Endpoint peer(String url) throws ParseException {
    String id = System.getenv("AWS_ACCESS_KEY_ID");
    String secret = System.getenv("AWS_SECRET_ACCESS_KEY");
    if (!url.matches("http://[A-Za-z0-9.-]+:\\d{1,5}") || id == null || secret == null) {
      throw new ParseException(
          "--peer takes http://HOST:PORT, and needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
    }
    return new S3Connection.Endpoint("peer", URI.create(url), id, secret);
  }

  /**
   * @param listings whether listings and versions are measured too
   */
  static void run(
      Settings settings,
      S3Connection.@Nullable Endpoint peer,
      boolean listings,
      Consumer<Result> out)
      throws IOException {
    try (BenchCluster cluster = BenchCluster.start(settings, List.of("--s3"));
        AshlarFileSystem fs = cluster.connect()) {
      AccessKeys.Created key = fs.accessKeys().create("bench", List.of(), false);
      S3Connection.Endpoint own =
          new S3Connection.Endpoint(
              "ashlar",
              URI.create("http://127.0.0.1:" + (settings.port() - 1)),
              key.key().id(),
              key.secret());
      S3Case bench = new S3Case(settings, cluster, out);
      bench.transfers(peer == null ? List.of(own) : List.of(own, peer));
      if (listings) {
        bench.listings(fs, own);
        bench.versions(fs, own);
      }
      out.accept(
          Result.of("gateway")
              .with("peak-MiB", ResourceUsage.peakResidentMib(cluster.process("s3").pid())));
    }
  }

  private void transfers(List<S3Connection.Endpoint> servers) throws IOException {
    for (S3Connection.Endpoint server : servers) {
      var _ = each(server, 1, 1, (connection, _) -> connection.put(bucket, pattern, 0));
    }
    for (int round = -WARM_UP_ROUNDS; round < settings.repeat(); round++) {
      for (S3Connection.Endpoint server : servers) {
        int small = Math.min(settings.files(), MAX_SMALL_OBJECTS);
        putAndGet(server, round, "16 KiB, per s", settings.threads(), small, SMALL_BYTES, 1);
        putAndGet(
            server,
            round,
            (settings.bytes() >> 20) + " MiB, MB/s",
            LARGE_CONNECTIONS,
            LARGE_CONNECTIONS,
            settings.bytes(),
            settings.bytes() / 1e6);
      }
    }
    rates.forEach((job, byServer) -> {
      Result result = Result.of(job);
      byServer.forEach((server, all) ->
          result
              .with(server, Parallel.median(all))
              .with(server + "-min", Collections.min(all))
              .with(server + "-max", Collections.max(all)));
      out.accept(
          servers.size() == 1
              ? result
              : result.with("ratio", result.figure("ashlar") / result.figure("peer")));
    });
  }

  /** Every round writes new keys. Negative rounds are not counted. */
  private void putAndGet(
      S3Connection.Endpoint server,
      int round,
      String job,
      int connections,
      int count,
      long bytes,
      double unit)
      throws IOException {
    String prefix = bucket + "/" + bytes + "." + round + "/";
    cluster.sync();
    Parallel.Times puts =
        each(
            server,
            connections,
            count,
            (connection, i) -> connection.put(prefix + i, pattern, bytes));
    cluster.sync();
    Parallel.Times gets =
        each(
            server,
            connections,
            count,
            (connection, i) -> {
              if (connection.get(prefix + i, "") != bytes) {
                throw new IOException(prefix + i + " has the wrong size");
              }
            });
    if (round >= 0) {
      ratesOf("PUT " + job, server).add(puts.perSecond() * unit);
      ratesOf("GET " + job, server).add(gets.perSecond() * unit);
    }
  }

  private List<Double> ratesOf(String job, S3Connection.Endpoint server) {
    return rates
        .computeIfAbsent(job, _ -> new LinkedHashMap<>())
        .computeIfAbsent(server.name(), _ -> new ArrayList<>());
  }

  /**
   * Full pages from random positions, in turns from a small and a large directory. Each is read
   * twice, because only the small one is soon in the caches anyway.
   */
  private void listings(AshlarFileSystem fs, S3Connection.Endpoint server) throws IOException {
    int[] sizes = {Math.ceilDiv(settings.files(), 100), settings.files()};
    for (int size : sizes) {
      fill(fs, size);
    }
    List<List<Double>> first = List.of(new ArrayList<>(), new ArrayList<>());
    List<List<Double>> again = List.of(new ArrayList<>(), new ArrayList<>());
    SplittableRandom random = new SplittableRandom(1);
    try (S3Connection connection = new S3Connection(server)) {
      for (int page = 0; page < 2 * PAGES; page++) {
        int size = sizes[page % 2];
        String after = key(random.nextInt(Math.max(1, size - 1000)));
        for (List<List<Double>> ms : List.of(first, again)) {
          long startNs = System.nanoTime();
          var _ = connection.get("/keys-" + size, "list-type=2&start-after=" + after);
          ms.get(page % 2).add((System.nanoTime() - startNs) / 1e6);
        }
      }
    }
    for (int i = 0; i < sizes.length; i++) {
      out.accept(
          Result.of("page of a listing")
              .with("keys", sizes[i])
              .with("p50-ms", Parallel.median(first.get(i)))
              .with("again-p50-ms", Parallel.median(again.get(i))));
    }
  }

  /** Overwrites the same keys with and without versioning, in turns, and then lists them. */
  private void versions(AshlarFileSystem fs, S3Connection.Endpoint server) throws IOException {
    List<String> buckets = List.of("plain", "versioned");
    fs.mkdirs(S3Gateway.DEFAULT_ROOT + "/plain", 0755);
    fs.objects(S3Gateway.DEFAULT_ROOT)
        .versions()
        .setVersioning(fs.mkdirs(S3Gateway.DEFAULT_ROOT + "/versioned", 0755).inode(), true);
    int keys = Math.clamp(settings.files() / 1_000, 1, 1_000);
    int rounds = WARM_UP_ROUNDS + settings.repeat();
    int perRound = Math.min(10, Math.ceilDiv(OLD_VERSIONS, rounds));
    List<List<Double>> rate = List.of(new ArrayList<>(), new ArrayList<>());
    for (int turn = 0; turn < 2 * rounds; turn++) {
      String prefix = "/" + buckets.get(turn % 2) + "/";
      cluster.sync();
      Parallel.Times puts =
          each(
              server,
              settings.threads(),
              perRound * keys,
              (connection, i) -> connection.put(prefix + key(i % keys), pattern, SMALL_BYTES));
      if (turn >= 2 * WARM_UP_ROUNDS) {
        rate.get(turn % 2).add(puts.perSecond());
      }
    }
    out.accept(compare("overwrite 16 KiB, per s", rate));

    int missing = Math.max(0, OLD_VERSIONS + 1 - perRound * rounds);
    var _ =
        each(
            server,
            settings.threads(),
            missing * keys,
            (connection, i) -> connection.put("/versioned/" + key(i % keys), pattern, 0));
    List<List<Double>> ms = List.of(new ArrayList<>(), new ArrayList<>());
    try (S3Connection connection = new S3Connection(server)) {
      for (int page = 0; page < 2 * PAGES; page++) {
        long startNs = System.nanoTime();
        var _ = connection.get("/" + buckets.get(page % 2), "list-type=2");
        ms.get(page % 2).add((System.nanoTime() - startNs) / 1e6);
      }
    }
    out.accept(compare("page with " + OLD_VERSIONS + " old versions per key, ms", ms));
  }

  private static Result compare(String job, List<List<Double>> figures) {
    double plain = Parallel.median(figures.getFirst());
    double versioned = Parallel.median(figures.getLast());
    return Result.of(job)
        .with("plain", plain)
        .with("versioned", versioned)
        .with("ratio", versioned / plain);
  }

  private static void fill(AshlarFileSystem fs, int keys) throws IOException {
    long directory = fs.mkdirs(S3Gateway.DEFAULT_ROOT + "/keys-" + keys, 0755).inode();
    Parallel.run(
        8,
        Math.ceilDiv(keys, FileBatch.MAX_FILES),
        number -> {
          FileBatch batch = new FileBatch(fs, directory, 0644);
          int first = number * FileBatch.MAX_FILES;
          for (int i = first; i < Math.min(keys, first + FileBatch.MAX_FILES); i++) {
            batch.add(key(i), new byte[0]);
          }
          BasicCases.commit(batch);
        });
  }

  private static String key(int number) {
    return "key-" + (1_000_000_000L + number);
  }

  private static Parallel.Times each(
      S3Connection.Endpoint server, int connections, int count, Request request)
      throws IOException {
    Queue<S3Connection> idle = new ConcurrentLinkedQueue<>();
    try {
      for (int i = 0; i < connections; i++) {
        idle.add(new S3Connection(server));
      }
      return Parallel.run(
          connections,
          count,
          number -> {
            S3Connection connection = idle.remove();
            try {
              request.send(connection, number);
            } finally {
              idle.add(connection);
            }
          });
    } finally {
      for (S3Connection connection : idle) {
        connection.close();
      }
    }
  }
}
