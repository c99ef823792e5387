package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;

/** Measures a remote client and a rebuild on a {@link ShapedNetwork}. */
@NullMarked
record SlowNetworkCase(Settings settings, ShapedNetwork network, HostCluster cluster, Path source) {
  static final String NAME = "slow-network";
  private static final String VOLUME = "bench";

  /** The worst case for heartbeats is a rebuild that does not yield to clients. */
  private static final List<String> NO_YIELDING =
      List.of("--rebuild-rate=1g", "--rebuild-busy-rate=1g");

  private interface Transfer {
    /** Moves as many bytes as the source has, and returns the rate in MB/s. */
    double run() throws IOException, InterruptedException;
  }

  static void run(Settings settings, ShapedNetwork network, Path source, Consumer<Result> out)
      throws IOException, InterruptedException {
    HostCluster.Hardware hardware =
        (hosts, host) -> new HostCluster.Host(network.join(hosts, host), NO_YIELDING);
    try (HostCluster cluster = HostCluster.start(settings, ShapedNetwork::address, hardware)) {
      new SlowNetworkCase(settings, network, cluster, source).run(out);
    }
  }

  private void run(Consumer<Result> out) throws IOException, InterruptedException {
    try (AshlarFileSystem files = cluster.connect()) {
      compare(out, "file", () -> put(files, "file"), () -> get(files));
      cluster.run("volume", "create", VOLUME, Long.toString(settings.bytes()));
      try (BenchGateway gateway = new BenchGateway(settings, cluster)) {
        compare(
            out,
            "volume",
            () -> gateway.fio("", VOLUME, VolumeJob.WRITE.options()).figure("MB/s"),
            () -> gateway.fio("", VOLUME, VolumeJob.READ.options()).figure("MB/s"));
      }
      Path mount = Files.createDirectories(cluster.mountPoint());
      cluster.run("mount", mount.toString(), "--log", mount + ".log");
      String file = mount.resolve("mount").toString();
      compare(
          out,
          "mount",
          () -> dd("if=" + source, "of=" + file, "conv=fsync"),
          () -> {
            dd("if=" + file, "iflag=nocache", "count=0");
            return dd("if=" + file, "of=/dev/null", "status=none");
          });
      cluster.run("umount", mount.toString());
      RebuildCase rebuild = new RebuildCase(settings, cluster, out);
      out.accept(rebuild.replaceDisk("rebuild, idle"));
      out.accept(rebuild.replaceDisk("rebuild under gets", "MB/s", () -> get(files)));
      out.accept(rebuild.replaceDisk("rebuild under puts", "MB/s", () -> put(files, "load")));
    }
  }

  private void compare(Consumer<Result> out, String name, Transfer write, Transfer read)
      throws IOException, InterruptedException {
    for (int i = 0; i < settings.repeat(); i++) {
      out.accept(measure(name + " write", ShapedNetwork.Direction.OUT, write));
      out.accept(measure(name + " read", ShapedNetwork.Direction.IN, read));
    }
  }

  private Result measure(String name, ShapedNetwork.Direction direction, Transfer transfer)
      throws IOException, InterruptedException {
    long before = network.clientBytes(direction);
    double rate = transfer.run();
    double perByte = (double) (network.clientBytes(direction) - before) / settings.bytes();
    return Result.of(name)
        .with("MB/s", rate)
        .with("link-%", 100 * rate * perByte * Byte.SIZE / network.megabits())
        .with("link-B/B", perByte);
  }

  private double put(AshlarFileSystem files, String name) throws IOException {
    long startNs = System.nanoTime();
    try (FileChannel in = FileChannel.open(source);
        FileWriter writer =
            files.stage(Attr.ROOT, name, StageOptions.DEFAULT.withExpectedSize(in.size()))) {
      writer.transferFrom(in, in.size());
      writer.commit();
    }
    return settings.bytes() * 1e3 / (System.nanoTime() - startNs);
  }

  private double get(AshlarFileSystem files) throws IOException {
    TransferMeter flow = new TransferMeter();
    try (FileReader reader = files.reader("/file")) {
      reader.transferTo(flow);
    }
    return flow.bytes() / 1e6 / flow.end().seconds();
  }

  private double dd(String from, String to, String option) throws IOException {
    return settings.bytes()
        / 1e6
        / cluster.execute(List.of("dd", "bs=1M", from, to, option)).wallSeconds();
  }
}
