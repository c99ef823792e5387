package dev.ashlar.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.commons.cli.ParseException;

/** Measures the tables of the performance page. Ashlar and its peer take turns. */
record Comparison(Settings settings) {
  static final String NAME = "compare";

  /** The title of jobs that only give the JIT compiler time, as months of service would. */
  private static final String WARM_UP = "Warm-up";

  /** The tables, with the programs that their peers need. */
  enum Part {
    VOLUMES("ceph-mon", "ceph-mgr", "ceph-osd", "rbd"),
    HARD_DISKS("ceph-mon", "ceph-mgr", "ceph-osd", "rbd"),
    HARD_DISKS_SSD("ceph-mon", "ceph-mgr", "ceph-osd", "rbd"),
    REBUILDS("ceph-mon", "ceph-mgr", "ceph-osd", "rbd"),
    MOUNTS("glusterd", "glusterfs"),
    S3("minio", "curl");

    private final String programs;

    Part(String... programs) {
      this.programs = "fio " + String.join(" ", programs);
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  enum Disks {
    FAST,
    HARD,
    HARD_WITH_SSD
  }

  private interface Volume {
    /**
     * @param limit fio's options that end the job
     */
    Result run(String title, VolumeJob job, String limit) throws IOException, InterruptedException;
  }

  /** Parses the names of tables, and checks that they can be measured. No name means all. */
  static List<Part> parts(List<String> names) throws ParseException {
    List<Part> all = List.of(Part.values());
    for (String name : names) {
      if (all.stream().noneMatch(part -> part.toString().equals(name))) {
        throw new ParseException("Unknown table '" + name + "': use one of " + all);
      }
    }
    List<Part> parts =
        all.stream().filter(part -> names.isEmpty() || names.contains(part.toString())).toList();
    for (Part part : parts) {
      for (String program : part.programs.split(" ", -1)) {
        if (!Fio.isInstalled(program)) {
          throw new ParseException(
              "The table " + part + " needs " + program + "; install it, or name the other tables");
        }
      }
    }
    if (!HardDiskCase.isSupported()) {
      throw new ParseException("This benchmark needs root, /dev/fuse and /dev/loop-control");
    }
    return parts;
  }

  /**
   * @param update whether each table is also written to the manual, and the chart redrawn
   */
  void run(List<Part> parts, boolean update) throws IOException, InterruptedException {
    Path root = Path.of(System.getProperty("ashlar.root", "."));
    Path page = root.resolve("docs/reference/PERFORMANCE.md");
    for (Part part : parts) {
      ComparisonTable table =
          switch (part) {
            case VOLUMES -> volumes("Volume on a fast disk", Disks.FAST);
            case HARD_DISKS -> volumes("Volume on hard disks", Disks.HARD);
            case HARD_DISKS_SSD -> volumes("Volume on hard disks with SSDs", Disks.HARD_WITH_SSD);
            case REBUILDS -> rebuilds();
            case MOUNTS -> mounts();
            case S3 -> s3();
          };
      System.out.println(table.markdown());
      if (update) {
        Files.writeString(page, table.replaceIn(Files.readString(page)));
        Process chart =
            new ProcessBuilder("python3", root.resolve("bench/chart.py").toString())
                .inheritIO()
                .start();
        if (!chart.waitFor(1, TimeUnit.MINUTES) || chart.exitValue() != 0) {
          throw new IOException("The chart was not redrawn: run bench/chart.py");
        }
      }
    }
  }

  private Path peerDirectory() {
    return settings.dir().toAbsolutePath().resolveSibling(settings.dir().getFileName() + "-peer");
  }

  private HostCluster startOnFastDisk() throws IOException {
    return HostCluster.start(
        settings, _ -> "127.0.0.1", (_, _) -> new HostCluster.Host(List.of(), List.of()));
  }

  private ComparisonTable volumes(String title, Disks disks)
      throws IOException, InterruptedException {
    ComparisonTable table = new ComparisonTable(title, "Ceph");
    for (int run = 0; run < settings.repeat(); run++) {
      if (disks == Disks.FAST) {
        try (HostCluster cluster = startOnFastDisk();
            BenchGateway gateway = new BenchGateway(settings, cluster)) {
          cluster.run("volume", "create", "bench", Long.toString(settings.bytes()));
          volumeJobs(
              table,
              false,
              (name, job, limit) -> {
                if (job.isCold()) {
                  cluster.dropCaches();
                }
                return gateway.fio(name, "bench", job.options() + " " + limit);
              });
        }
      } else {
        try (HardDiskCase cluster =
            new HardDiskCase(settings.withCluster(1, 3), disks == Disks.HARD_WITH_SSD)) {
          cluster.awaitIdleDisks();
          volumeJobs(table, false, cluster::run);
        }
      }
      try (CephPeer ceph = new CephPeer(peerDirectory(), disks)) {
        ceph.start(settings.bytes());
        volumeJobs(table, true, ceph::run);
      }
    }
    return table;
  }

  private void volumeJobs(ComparisonTable table, boolean ofPeer, Volume volume)
      throws IOException, InterruptedException {
    record Row(String title, VolumeJob job, String limit) {}
    String whole = "--size=" + settings.bytes();
    String bounded = "--runtime=" + settings.seconds();
    String timed = bounded + " --time_based --ramp_time=" + settings.seconds() / 2;
    String counted = "--io_size=" + 4L * settings.scatteredWrites() + "k";
    for (Row row :
        List.of(
            new Row("First fill by new processes, 1 MiB at depth 8, MB/s", VolumeJob.WRITE, whole),
            new Row(WARM_UP, VolumeJob.FLUSHED_LARGE_WRITE, bounded),
            new Row(WARM_UP, VolumeJob.WRITE, bounded + " --time_based"),
            new Row(WARM_UP, VolumeJob.READ, bounded),
            new Row(WARM_UP, VolumeJob.RANDOM_READ, bounded),
            new Row("Overwrite with 1 MiB at depth 8, MB/s", VolumeJob.WRITE, whole),
            new Row("Cold read of 1 MiB at depth 8, MB/s", VolumeJob.READ, bounded),
            new Row("Cold random 4 KiB reads/s at depth 16", VolumeJob.RANDOM_READ, bounded),
            new Row("Flushed 1 MiB writes, MB/s", VolumeJob.FLUSHED_LARGE_WRITE, bounded),
            new Row("Random 4 KiB writes/s at depth 16", VolumeJob.RANDOM_WRITE, counted),
            new Row(
                "Cold read of 1 MiB right after those writes, MB/s", VolumeJob.AGED_READ, bounded),
            new Row("Flushed 4 KiB writes/s", VolumeJob.FLUSHED_SMALL_WRITE, timed),
            new Row(
                "8 KiB operations/s at depth 16, 70 % reads, a flush per 8 writes",
                VolumeJob.MIX, timed))) {
      Result result = volume.run(row.title, row.job, row.limit);
      System.err.println((ofPeer ? "Ceph: " : "Ashlar: ") + result.text());
      if (!row.title.equals(WARM_UP)) {
        table.add(row.title, ofPeer, result.figure(row.title.endsWith("MB/s") ? "MB/s" : "IOPS"));
      }
    }
  }

  private ComparisonTable rebuilds() throws IOException, InterruptedException {
    ComparisonTable table = new ComparisonTable("Rebuild", "Ceph");
    String job = "A replaced hard disk in an idle cluster, MB/s";
    long bytes = 3 * settings.bytes();
    for (int run = 0; run < settings.repeat(); run++) {
      try (HardDiskCase cluster = new HardDiskCase(settings.withCluster(1, 3), /* ssd= */ false)) {
        cluster.putFiles(4, bytes);
        Result result = cluster.rebuildIdle();
        System.err.println("Ashlar: " + result.text());
        table.add(job, false, result.figure("MB/s"));
      }
      try (CephPeer ceph = new CephPeer(peerDirectory(), Disks.HARD)) {
        ceph.start(bytes);
        var _ = ceph.run("fill", VolumeJob.WRITE, "--bs=4m");
        table.add(job, true, ceph.replaceDisk(bytes));
      }
    }
    return table;
  }

  private ComparisonTable mounts() throws IOException, InterruptedException {
    ComparisonTable table = new ComparisonTable("Mount", "GlusterFS");
    try (HostCluster cluster = startOnFastDisk();
        Peer gluster = new Peer(peerDirectory(), Map.of())) {
      Path source = cluster.dir.resolve("source");
      BasicCases.makeSource(source, settings.bytes());
      Path own = Files.createDirectories(cluster.mountPoint());
      cluster.run("mount", own.toString(), "--log", own + ".log");
      Path other = gluster.startGluster();
      for (int run = -1; run < settings.repeat(); run++) { // the first warms up
        ComparisonTable into = run < 0 ? new ComparisonTable("", "") : table;
        mountJobs(into, false, cluster, own.resolve("run" + run), source);
        mountJobs(into, true, gluster, other.resolve("run" + run), source);
      }
    }
    return table;
  }

  private void mountJobs(
      ComparisonTable table, boolean ofPeer, Testbed system, Path directory, Path source)
      throws IOException, InterruptedException {
    Map<String, String> rows =
        Map.of(
            "mount write with fsync", "Write a large file with fsync, MB/s",
            "mount read, cold", "Cold read, MB/s",
            "mount 16 KiB files, write", "New 16 KiB files/s, 8 threads",
            "mount 4 KiB write+fsync, depth 1", "Flushed 4 KiB writes/s",
            "mount 4 KiB randwrite, depth 1", "Random 4 KiB writes/s at depth 1, then an fsync",
            "mount 4 KiB randread, depth 1",
                "Cold random 4 KiB reads/s at depth 1, after those writes");
    Consumer<Result> out =
        result -> {
          System.err.println((ofPeer ? "GlusterFS: " : "Ashlar: ") + result.text());
          String row = rows.get(result.name());
          if (row != null) {
            table.add(row, ofPeer, result.figures().values().iterator().next());
          }
        };
    MountJobs jobs =
        new MountJobs(
            settings.withLoad(settings.bytes(), settings.files(), settings.threads(), 1),
            system,
            Files.createDirectory(directory),
            out);
    Path large = directory.resolve("large");
    jobs.sequential(source, large);
    jobs.small();
    jobs.random(large);
    Files.delete(large);
  }

  private ComparisonTable s3() throws IOException {
    ComparisonTable table = new ComparisonTable("S3", "MinIO");
    Settings load =
        settings
            .withCluster(3, 6)
            .withLoad(
                settings.bytes() / 4,
                10 * settings.files(),
                S3Case.DEFAULT_CONNECTIONS,
                settings.repeat());
    try (Peer minio = new Peer(peerDirectory(), Map.of())) {
      S3Case.run(
          load,
          minio.startMinio(),
          /* listings= */ false,
          result -> {
            for (String figure :
                result.figures().keySet()) { // the median, the minimum and the maximum
              if (figure.startsWith("ashlar") || figure.startsWith("peer")) {
                table.add(result.name(), figure.startsWith("peer"), result.figure(figure));
              }
            }
          });
    }
    return table;
  }
}
