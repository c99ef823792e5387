package dev.ashlar.bench;

import dev.ashlar.cli.process.NettyDefaults;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.commons.cli.CommandLine;
import org.apache.commons.cli.DefaultParser;
import org.apache.commons.cli.Options;
import org.apache.commons.cli.ParseException;
import org.jspecify.annotations.Nullable;

/** {@code bin/ashlar bench}: measures a cluster that it starts for itself, or the codec by JMH. */
public final class Main {
  private static final List<String> CASES =
      List.of(
          "put",
          "get",
          "small",
          "meta",
          "mixed",
          "tail",
          "degraded",
          "rebuild",
          "failover",
          "start",
          "machine");

  // Not among the default cases: these need fio and have their own default cluster.
  private static final String MOUNT = "mount";
  private static final String VOLUME = "volume";
  private static final String VOLUME_JOBS = "volume-jobs";
  private static final String MOUNT_FSYNC = "mount-fsync";
  private static final String VOLUME_FSYNC = "volume-fsync";
  private static final List<String> FIO_CASES =
      List.of(VOLUME, VOLUME_JOBS, MOUNT, VOLUME_FSYNC, MOUNT_FSYNC, MappingsCase.NAME);

  private static final String SCALE = "scale";

  private static final String USAGE =
      """
      Usage: ashlar bench [CASE...] [OPTIONS]      start a temporary cluster and measure it
             ashlar bench compare [TABLE...]       measure the tables of the performance page beside Ceph, GlusterFS and MinIO:
                                                   volumes, hard-disks, hard-disks-ssd, rebuilds, mounts, s3; needs root
             ashlar bench volume [OPTIONS]         measure volumes over NBD: speed, space and memory; needs fio
             ashlar bench volume-jobs [OPTIONS]    only their speed, on the work of a VM or database
             ashlar bench mount [OPTIONS]          measure a FUSE mount; needs fio
             ashlar bench volume-fsync mount-fsync only their 4 KiB write and flush, --repeat times
             ashlar bench mappings [OPTIONS]       measure the memory of many mapped volumes; needs root and fio
             ashlar bench hard-disks [OPTIONS]     measure a volume on modelled hard disks; needs root, fio and
                                                   about 16 GiB in /dev/shm
             ashlar bench hard-disk-rebuild        measure rebuilds on them, of files that --threads writers have stored
             ashlar bench hard-disk-aging          measure reads on them before and after --writes random writes, and after idling
             ashlar bench slow-network [OPTIONS]   measure a remote client and a rebuild on limited links; needs root and fio
             ashlar bench scale [OPTIONS]          measure masters with 1 and 10 million files; needs 60 GB
             ashlar bench scale --fraction F       measure that fraction of the reference cluster and a tenth of it, and extrapolate;
                                                   exits with 1 if a cost outgrows its data, or a process its memory
             ashlar bench scale --volumes          measure the snapshots of a volume of --size, and of a tenth of it;
                                                   exits with 1 if their space, metadata or reads exceed their bounds
             ashlar bench snapshots [OPTIONS]      measure snapshots of a million files, work below them, and send
             ashlar bench reencode [OPTIONS]       measure re-encoding after an outage, and mkdir beside it
             ashlar bench s3 [OPTIONS]             measure the S3 gateway, and with --peer another server beside it
             ashlar bench sync [OPTIONS]           measure sync of a tree, and with --peer rclone sync beside it
             ashlar bench metrics [OPTIONS]        compare the servers' CPU time with and without metrics
             ashlar bench tls [OPTIONS]            compare put and get with and without TLS
             ashlar bench codec [JMH OPTIONS]      measure the codec alone
             ashlar bench jmh [JMH OPTIONS]        also FileBenchmark (put, get) and VolumeBenchmark; -l lists all
             ashlar bench planner [OPTIONS]        model placement and growth (default 1000 servers)

      Cases: put, get, small, meta, mixed, tail (a server is paused), degraded, rebuild,
      failover (the leading master is killed), start, machine (the hardware limits for put, get
      and sync). The default is all of them.

      In hard-disks and slow-network, each server is a host with two disks. A modelled disk takes 8 ms
      per seek and moves 180 MB/s. A figure in B/B is bytes on the disks or the link per byte of data.

        --size MIB       size of the large file or the volume, default 1024; for volume 2048; for s3 256;
                         for mappings 100; for scale --volumes 320
        --files N        number of small files, default 2000; scale: the larger size, default 10000000;
                         snapshots, and keys of the s3 listing: default 1000000; mappings: volumes, default 30;
                         sync: default 100000; compare: default 1000
        --threads N      threads of the parallel cases, default 8; for s3 32
        --repeat N       runs of the large cases, default 3; metrics: scrape intervals of 15 s; scale --fraction: failovers
        --seconds N      duration of a timed workload, default 10; for volume 12; for compare 8; scale: idle time, default 60
        --writes N       volume: scattered writes to a thin 1 TiB volume, default 1000000; hard-disk-aging: 370000;
                         compare: 20000
        --tree N         mount: files that find(1) visits, default 500000
        --masters N      default 3
        --servers N      default 10; for volume 7; for mount, mappings, s3 and sync 6; for scale, snapshots, reencode, metrics,
                         hard-disks and slow-network 3
        --policy P       default rs-6-3; for volume, mount, mappings, s3, sync, hard-disks and slow-network rs-4-2;
                         for scale, snapshots, reencode and metrics rs-2-1
        --port P         first port of the cluster, default 7920
        --dir D          a new directory for the cluster, deleted afterwards; default a temporary one
        --peer URL       s3, sync: http://HOST:PORT of a server for the key in AWS_ACCESS_KEY_ID and
                         AWS_SECRET_ACCESS_KEY; a new bucket with up to 6 GB stays there
        --ssd            hard-disks: give each host an SSD of 4 GiB, on the machine's own disk
        --link MBIT      slow-network: rate of each link in Mbit/s, default 1000
        --queue MS       slow-network: delay at which a link drops packets, default 50
        --update         compare: rewrite the tables in the manual, and redraw their chart
        --fraction F     scale: from 0.0001 to 1 of 20 million files and 30 volumes with 66 snapshots each, in 2.7 million
                         chunks on 3 hosts with 4 disks and an SSD; 1 needs about 350 GB
        --volumes        scale: measure only the snapshots of volumes
        --no-fsck        scale: do not measure fsck
        --json           one object per line

      Example: ashlar bench put get --repeat 1
      """;

  private Main() {}

  public static void main(String[] arguments) throws Exception {
    if (arguments.length > 0 && arguments[0].equals("bench")) {
      main(Arrays.copyOfRange(arguments, 1, arguments.length));
    } else if (arguments.length > 0 && arguments[0].equals("codec")) {
      Stream<String> exclusion = Stream.of("-e", "(File|Volume)Benchmark");
      org.openjdk.jmh.Main.main(
          Stream.concat(Stream.of(arguments).skip(1), exclusion).toArray(String[]::new));
    } else if (arguments.length > 0 && arguments[0].equals("jmh")) {
      org.openjdk.jmh.Main.main(Arrays.copyOfRange(arguments, 1, arguments.length));
    } else if (Set.copyOf(Arrays.asList(arguments)).contains("--help")) {
      System.out.print(USAGE);
    } else {
      NettyDefaults.apply();
      System.exit(measure(arguments));
    }
  }

  private static Options options() {
    Options options = new Options();
    for (String name :
        List.of(
            "size",
            "files",
            "threads",
            "repeat",
            "masters",
            "servers",
            "policy",
            "port",
            "dir",
            "seconds",
            "writes",
            "tree",
            "peer",
            "link",
            "queue",
            "fraction")) {
      options.addOption(null, name, true, "");
    }
    return options
        .addOption(null, "json", false, "")
        .addOption(null, "no-fsck", false, "")
        .addOption(null, "volumes", false, "")
        .addOption(null, "update", false, "")
        .addOption(null, "ssd", false, "");
  }

  private static int number(CommandLine line, String name, int defaultValue) throws ParseException {
    try {
      int value = Integer.parseInt(line.getOptionValue(name, "" + defaultValue));
      if (value > 0) {
        return value;
      }
    } catch (NumberFormatException e) {
      // reported below
    }
    throw new ParseException(
        "--" + name + " takes a whole number above 0, not '" + line.getOptionValue(name) + "'");
  }

  /**
   * @return exit code
   */
  static int measure(String... arguments) throws IOException, InterruptedException {
    Settings settings;
    List<String> cases;
    boolean json;
    boolean fsck;
    boolean ssd;
    boolean volumeSnapshots;
    ShapedNetwork network;
    S3Connection.Endpoint peer;
    ReferenceSize reference;
    try {
      CommandLine line = new DefaultParser().parse(options(), arguments);
      json = line.hasOption("json");
      fsck = !line.hasOption("no-fsck");
      ssd = line.hasOption("ssd");
      network =
          new ShapedNetwork(
              number(line, "link", ShapedNetwork.DEFAULT_MEGABITS),
              number(line, "queue", ShapedNetwork.DEFAULT_QUEUE_MS));
      reference = line.hasOption("fraction") ? referenceSize(line) : null;
      volumeSnapshots = wantsVolumeSnapshots(line);
      if (line.getArgList().equals(List.of("planner"))) {
        return planner(line);
      }
      if (line.getArgList().indexOf(Comparison.NAME) == 0) {
        return compare(line, arguments);
      }
      cases = line.getArgList().isEmpty() ? CASES : line.getArgList();
      boolean scale = cases.equals(List.of(SCALE));
      boolean metrics = cases.equals(List.of(MetricsCase.NAME));
      boolean snapshots = cases.equals(List.of(SnapshotCase.NAME));
      boolean threeServers =
          scale || metrics || snapshots || cases.equals(List.of(ReencodeCase.NAME));
      boolean mappings = cases.contains(MappingsCase.NAME);
      boolean s3 = cases.equals(List.of(S3Case.NAME));
      boolean sync = cases.equals(List.of(SyncCase.NAME));
      peer = line.hasOption("peer") ? S3Case.peer(line.getOptionValue("peer")) : null;
      boolean hosts =
          cases.equals(List.of(SlowNetworkCase.NAME))
              || cases.size() == 1 && HardDiskCase.NAMES.containsAll(cases);
      boolean standalone =
          threeServers || hosts || s3 || sync || cases.equals(List.of(TlsCase.NAME));
      for (String c : cases) {
        if (!standalone && !CASES.contains(c) && !FIO_CASES.contains(c)) {
          throw new ParseException(
              "Unknown case '"
                  + c
                  + "': use "
                  + String.join(", ", CASES)
                  + ", volume, volume-jobs, mount, mappings, volume-fsync, mount-fsync, or one of compare, hard-disks, hard-disk-rebuild, hard-disk-aging, slow-network, scale, snapshots, reencode, s3, sync, metrics, tls, codec, jmh and planner alone");
        }
      }
      boolean fio = hosts || cases.stream().anyMatch(FIO_CASES::contains);
      boolean volume = cases.contains(VOLUME) || cases.contains(VOLUME_JOBS);
      if (fio && !Fio.isInstalled()) {
        throw new ParseException("This benchmark needs fio; install the package of that name");
      }
      if (hosts && !PrivateNetwork.isEntered()) {
        if (!HardDiskCase.isSupported()) {
          throw new ParseException("This benchmark needs root, /dev/fuse and /dev/loop-control");
        }
        if (number(line, "masters", 3) > number(line, "servers", 3)) {
          throw new ParseException(
              "Each master runs on a host: use fewer --masters or more --servers");
        }
        return PrivateNetwork.run(arguments);
      }
      Path dir = clusterDirectory(line);
      String program = System.getProperty("ashlar.program", "bin/ashlar");
      settings =
          new Settings(
              program,
              dir,
              number(line, "masters", 3),
              number(
                  line,
                  "servers",
                  threeServers || hosts
                      ? 3
                      : volume ? VolumeCase.DEFAULT_SERVERS : fio || s3 || sync ? 6 : 10),
              line.getOptionValue(
                  "policy", threeServers ? "rs-2-1" : fio || s3 || sync ? "rs-4-2" : "rs-6-3"),
              number(line, "port", 7920),
              (long)
                      number(
                          line,
                          "size",
                          volume
                              ? VolumeCase.DEFAULT_MIB
                              : s3
                                  ? S3Case.DEFAULT_MIB
                                  : mappings
                                      ? MappingsCase.DEFAULT_MIB
                                      : scale ? VolumeSnapshotCase.DEFAULT_MIB : 1024)
                  << 20,
              number(
                  line,
                  "files",
                  scale
                      ? ScaleCase.DEFAULT_FILES
                      : snapshots
                          ? SnapshotCase.DEFAULT_FILES
                          : s3
                              ? S3Case.DEFAULT_KEYS
                              : mappings
                                  ? MappingsCase.DEFAULT_VOLUMES
                                  : sync ? SyncCase.DEFAULT_FILES : 2000),
              number(line, "threads", s3 ? S3Case.DEFAULT_CONNECTIONS : 8),
              number(line, "repeat", 3),
              number(
                  line,
                  "seconds",
                  scale
                      ? ScaleCase.DEFAULT_IDLE_SECONDS
                      : volume ? VolumeCase.DEFAULT_SECONDS : 10),
              number(line, "writes", hosts ? HardDiskCase.DEFAULT_WRITES : 1_000_000),
              number(line, "tree", 500_000));
    } catch (ParseException e) {
      System.err.println("ashlar bench: " + e.getMessage() + " (see 'ashlar bench --help')");
      return 2;
    }
    Consumer<Result> out = r -> System.out.println(json ? r.json() : r.text());
    try {
      if (reference != null || volumeSnapshots) {
        List<String> failures =
            reference != null
                ? ReferenceCase.run(settings, reference, fsck, out)
                : VolumeSnapshotCase.run(settings, out);
        if (!failures.isEmpty()) {
          throw new IOException("Requirements are not met:\n  " + String.join("\n  ", failures));
        }
        return 0;
      }
      return run(settings, cases, out, fsck, ssd, network, peer);
    } catch (IOException e) {
      System.err.println("ashlar bench: " + e.getMessage());
      return 1;
    }
  }

  private static boolean wantsVolumeSnapshots(CommandLine line) throws ParseException {
    if (!line.hasOption("volumes")) {
      return false;
    }
    if (!line.getArgList().equals(List.of(SCALE)) || line.hasOption("fraction")) {
      throw new ParseException("--volumes is an option of the case 'scale', without --fraction");
    }
    if (number(line, "size", VolumeSnapshotCase.DEFAULT_MIB) < VolumeSnapshotCase.MIN_MIB) {
      throw new ParseException(
          "--volumes needs a --size of at least " + VolumeSnapshotCase.MIN_MIB);
    }
    return true;
  }

  private static ReferenceSize referenceSize(CommandLine line) throws ParseException {
    if (!line.getArgList().equals(List.of(SCALE))) {
      throw new ParseException("--fraction is an option of the case 'scale' alone");
    }
    for (String option : List.of("files", "servers", "policy")) {
      if (line.hasOption(option)) {
        throw new ParseException("--fraction determines --" + option + ": omit one of them");
      }
    }
    String text = line.getOptionValue("fraction");
    double fraction = text.matches("\\d*\\.?\\d+") ? Double.parseDouble(text) : 0;
    if (fraction < ReferenceSize.MIN_FRACTION || fraction > 1) {
      throw new ParseException("--fraction takes a number from 0.0001 to 1, not '" + text + "'");
    }
    return new ReferenceSize(fraction);
  }

  private static Path clusterDirectory(CommandLine line) throws IOException, ParseException {
    if (!line.hasOption("dir")) {
      Path temporary = Files.createTempDirectory("ashlar-bench");
      temporary.toFile().deleteOnExit();
      return temporary.resolve("cluster");
    }
    Path dir = Path.of(line.getOptionValue("dir"));
    String[] entries = dir.toFile().list();
    if (entries != null && entries.length > 0) {
      throw new ParseException(
          "--dir "
              + dir
              + " is not empty, and the benchmark would delete it: name a new directory");
    }
    return dir;
  }

  private static int compare(CommandLine line, String... arguments)
      throws IOException, InterruptedException, ParseException {
    List<Comparison.Part> parts =
        Comparison.parts(line.getArgList().subList(1, line.getArgList().size()));
    if (!PrivateNetwork.isEntered()) {
      return PrivateNetwork.run(arguments);
    }
    Settings settings =
        new Settings(
            System.getProperty("ashlar.program", "bin/ashlar"),
            clusterDirectory(line),
            3,
            3,
            "rs-4-2",
            number(line, "port", 7920),
            (long) number(line, "size", 1024) << 20,
            number(line, "files", 1000),
            8,
            number(line, "repeat", 3),
            number(line, "seconds", 8),
            number(line, "writes", 20_000),
            0);
    try {
      new Comparison(settings).run(parts, line.hasOption("update"));
      return 0;
    } catch (IOException e) {
      System.err.println("ashlar bench: " + e.getMessage());
      return 1;
    }
  }

  private static int planner(CommandLine line) throws ParseException {
    try {
      PlannerCase.run(
          number(line, "servers", PlannerCase.DEFAULT_SERVERS),
          Policy.parse(line.getOptionValue("policy", "rs-6-3")),
          r -> System.out.println(line.hasOption("json") ? r.json() : r.text()));
      return 0;
    } catch (IllegalArgumentException | AshlarException e) {
      throw new ParseException(String.valueOf(e.getMessage()));
    }
  }

  private static int run(
      Settings settings,
      List<String> cases,
      Consumer<Result> out,
      boolean fsck,
      boolean ssd,
      ShapedNetwork network,
      S3Connection.@Nullable Endpoint peer)
      throws IOException, InterruptedException {
    if (cases.contains(MetricsCase.NAME)) {
      new MetricsCase(settings).run(out);
      return 0;
    }
    if (cases.contains(ReencodeCase.NAME)) {
      ReencodeCase.run(settings, out);
      return 0;
    }
    if (cases.contains(SnapshotCase.NAME)) {
      SnapshotCase.run(settings, out);
      return 0;
    }
    if (cases.contains(S3Case.NAME)) {
      S3Case.run(settings, peer, /* listings= */ true, out);
      return 0;
    }
    if (cases.contains(SyncCase.NAME)) {
      SyncCase.run(settings, peer, out);
      return 0;
    }
    if (HardDiskCase.NAMES.containsAll(cases)) {
      try (HardDiskCase disks = new HardDiskCase(settings, ssd)) {
        disks.run(cases.getFirst(), out);
      }
      return 0;
    }
    if (cases.contains(SCALE)) {
      try (BenchCluster cluster = BenchCluster.start(settings)) {
        new ScaleCase(settings, cluster, out).run(fsck);
      }
      return 0;
    }
    Path source = Files.createTempFile("ashlar-bench", ".source");
    Files.delete(source);
    source.toFile().deleteOnExit();
    if (!cases.equals(List.of(VOLUME_JOBS))) {
      BasicCases.makeSource(source, settings.bytes());
    }
    if (cases.contains(SlowNetworkCase.NAME)) {
      SlowNetworkCase.run(settings, network, source, out);
      return 0;
    }
    if (cases.contains(TlsCase.NAME)) {
      TlsCase.run(settings, source, out);
      return 0;
    }
    try (BenchCluster cluster = BenchCluster.start(settings)) {
      BasicCases all = new BasicCases(settings, cluster, out, source);
      all.memory();
      for (String c : cases) {
        switch (c) {
          case "put" -> all.put();
          case "get" -> all.get();
          case "small" -> all.small();
          case "meta" -> all.meta();
          case "mixed" -> new MixedCase(settings, cluster, out).run();
          case "tail" -> new TailCase(settings, cluster, out).run(all.ensureLargeFile());
          case "degraded" -> all.degraded();
          case "rebuild" -> new RebuildCase(settings, cluster, out).run(source);
          case "failover" -> new FailoverCase(settings, cluster, out).run();
          case "machine" -> new MachineCase(settings, out).run(source);
          case "start" -> new StartCase(settings, cluster, out).run(source);
          case MappingsCase.NAME -> new MappingsCase(settings, cluster, out).run();
          case MOUNT -> new MountCase(settings, cluster, out).run(source);
          case MOUNT_FSYNC -> new MountCase(settings, cluster, out).runFsync(source);
          case VOLUME_FSYNC -> new VolumeCase(settings, cluster, out).runFsync(source);
          case VOLUME_JOBS -> new VolumeCase(settings, cluster, out).run();
          case VOLUME -> {
            VolumeSpaceCase space = new VolumeSpaceCase(settings, cluster, out);
            new VolumeCase(settings, cluster, out).runBesidePutAndGet(source);
            space.run();
          }
          default -> throw new IllegalStateException(c);
        }
      }
      all.memory();
    }
    return 0;
  }
}
