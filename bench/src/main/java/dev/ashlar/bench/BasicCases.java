package dev.ashlar.bench;

import dev.ashlar.bench.Parallel.Times;
import dev.ashlar.bench.Testbed.Timed;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileBatch;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;

/**
 * The basic end-to-end benchmarks: put, get, small files, metadata and degraded reads. Each leaves
 * the cluster as it found it, apart from files. Durability and checksums are never disabled.
 */
final class BasicCases {
  private static final int SMALL_BYTES = 16 << 10;
  private static final double MIB = 1 << 20;
  private static final double GIB = 1 << 30;

  /** The concurrency of {@code put -r} for small files. */
  private static final int MANY_THREADS = 128;

  private static final int LIST_SIZE = 500;

  /** Without a warm-up, the healthy reads, which run first, would seem slower than they are. */
  private static final int WARM_UP_GETS = 10;

  private final Settings settings;
  private final BenchCluster cluster;
  private final Consumer<Result> out;
  private final Path source;
  private boolean hasLargeFile;

  BasicCases(Settings settings, BenchCluster cluster, Consumer<Result> out, Path source) {
    this.settings = settings;
    this.cluster = cluster;
    this.out = out;
    this.source = source;
  }

  /** Creates a local file of random bytes. */
  static void makeSource(Path file, long bytes) throws IOException {
    Random random = new Random(42);
    byte[] block = new byte[1 << 20];
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      for (long done = 0; done < bytes; done += block.length) {
        random.nextBytes(block);
        channel.write(ByteBuffer.wrap(block, 0, (int) Math.min(block.length, bytes - done)));
      }
      channel.force(true);
    }
  }

  private interface Work {
    void run(TransferMeter flow) throws IOException;
  }

  /** Reports the throughput and CPU cost of an in-process transfer. Latencies are per MiB. */
  private void measureTransfer(String name, Work work) throws IOException {
    ResourceUsage servers = cluster.usage();
    ResourceUsage own = ResourceUsage.ofCurrentProcess();
    TransferMeter flow = new TransferMeter();
    work.run(flow);
    Times times = flow.end();
    double cpu = ResourceUsage.ofCurrentProcess().since(own).cpuSeconds();
    out.accept(
        times.percentilesInto(transferResult(name, flow.bytes(), times.seconds(), cpu, servers)));
  }

  private void measureCommand(String name, String... arguments) throws IOException {
    ResourceUsage servers = cluster.usage();
    Timed timed = cluster.run(arguments);
    out.accept(
        transferResult(name, settings.bytes(), timed.wallSeconds(), timed.cpuSeconds(), servers));
  }

  private Result transferResult(
      String name, long bytes, double seconds, double clientCpu, ResourceUsage before)
      throws IOException {
    ResourceUsage servers = cluster.usage().since(before);
    double gib = bytes / GIB;
    return Result.of(name)
        .with("MB/s", bytes / 1e6 / seconds)
        .with("s", seconds)
        .with("cpu-s/GiB", (clientCpu + servers.cpuSeconds()) / gib)
        .with("client-cpu-s", clientCpu)
        .with("servers-cpu-s", servers.cpuSeconds())
        .with("wire-MiB", servers.wireBytes() / MIB)
        .with("written-MiB", servers.disk().writtenBytes() / MIB)
        .with("flushes", (double) servers.disk().flushes())
        .with("servers-rss-MiB", servers.residentBytes() / MIB);
  }

  void put() throws IOException {
    for (int i = 0; i < settings.repeat(); i++) {
      measureCommand("put by command", "put", source.toString(), "/big-" + i);
    }
    try (AshlarFileSystem files = cluster.connect()) {
      for (int i = 0; i <= settings.repeat(); i++) {
        String name = "warm-" + i;
        measureTransfer(
            i == 0 ? "put in process, cold" : "put in process, warm",
            flow -> putOnce(files, name, settings.bytes(), flow));
      }
    }
  }

  private Attr putOnce(AshlarFileSystem files, String name, long bytes, TransferMeter flow)
      throws IOException {
    try (FileChannel in = FileChannel.open(source);
        FileWriter writer =
            files.stage(Attr.ROOT, name, StageOptions.DEFAULT.withExpectedSize(bytes))) {
      for (long left = bytes; left > 0; left -= 1 << 20) {
        flow.recordBytes(writer.transferFrom(in, Math.min(left, 1 << 20)));
      }
      return writer.commit();
    }
  }

  /** Stores the large file once, and returns its name in the root directory. */
  String ensureLargeFile() throws IOException {
    if (!hasLargeFile) { // a replaced file's deletion would distort the next measurement
      try (AshlarFileSystem files = cluster.connect()) {
        putOnce(files, "big", settings.bytes(), new TransferMeter());
      }
      hasLargeFile = true;
    }
    return "big";
  }

  void get() throws IOException {
    ensureLargeFile();
    for (int i = 0; i < settings.repeat(); i++) {
      // Chunk servers cache a large file only on its second read, so each round needs a new one.
      String name = "big-" + i;
      try (AshlarFileSystem files = cluster.connect()) {
        putOnce(files, name, settings.bytes(), new TransferMeter());
      }
      cluster.dropCaches();
      measureCommand("get by command, cold", "get", "/" + name, "-");
      cluster.run("get", "/" + name, "-");
      measureCommand("get by command, warm", "get", "/" + name, "-");
    }
    Path target = settings.dir().resolveSibling("ashlar-bench-got");
    measureCommand("get by command, to a file", "get", "/big", target.toString());
    if (Files.mismatch(source, target) >= 0) {
      throw new IOException("The data read differs from the data written");
    }
    Files.delete(target);
    getInProcess("get in process", settings.repeat());
    for (int i = 0; i < settings.repeat(); i++) { // last, because deletions distort measurements
      cluster.run("rm", "/big-" + i);
    }
  }

  private void getInProcess(String name, int repeat) throws IOException {
    try (AshlarFileSystem files = cluster.connect()) {
      for (int i = 0; i <= repeat; i++) {
        measureTransfer(
            name + (i == 0 ? ", cold" : ", warm"), flow -> getLarge(files, "/big", flow));
      }
    }
  }

  /** Reads as many bytes as the large file has, repeating a shorter file as needed. */
  private void getLarge(AshlarFileSystem files, String path, TransferMeter flow)
      throws IOException {
    while (flow.bytes() < settings.bytes()) {
      try (FileReader reader = files.reader(path)) {
        long read = reader.transferTo(flow);
        if (read != reader.size()) {
          throw new IOException("Read " + read + " of " + reader.size() + " bytes");
        }
      }
    }
  }

  void small() throws IOException {
    byte[] content = new byte[SMALL_BYTES];
    new Random(7).nextBytes(content);
    try (AshlarFileSystem files = cluster.connect()) {
      for (int threads : List.of(settings.threads(), 1, settings.threads(), MANY_THREADS)) {
        String path = "/small-" + System.nanoTime();
        long dir = files.mkdirs(path, 0755).inode();
        String load = " 16 KiB, " + threads + " threads";
        Parallel.Operation put = i -> putSmall(files, dir, "f" + i, content);
        Parallel.Operation get = i -> getSmall(files, path + "/f" + i, content);
        out.accept(cluster.measure("put" + load, "file", threads, settings.files(), put));
        for (int round = 0; round < 2; round++) {
          out.accept(cluster.measure("get" + load, "file", threads, settings.files(), get));
        }
      }
    }
    smallTree(content);
  }

  /** Measures recursive put, get and rm through the command line. */
  private void smallTree(byte[] content) throws IOException {
    Path tree = settings.dir().resolveSibling("ashlar-bench-tree");
    int files = settings.files() * 5;
    for (int i = 0; i < files; i++) {
      Path dir = Files.createDirectories(tree.resolve("d" + i / 100));
      Files.write(dir.resolve("f" + i), content);
    }
    for (String command : List.of("put", "get", "rm")) {
      cluster.sync();
      ResourceUsage servers = cluster.usage();
      Timed timed =
          switch (command) {
            case "put" -> cluster.run("put", "-r", tree.toString(), "/tree");
            case "get" -> cluster.run("get", "-r", "/tree", tree + "-got");
            default -> cluster.run("rm", "-r", "--no-snapshot", "/tree");
          };
      Result rate =
          Result.of(command + " -r, " + files + " of 16 KiB")
              .with("per-s", files / timed.wallSeconds())
              .with("s", timed.wallSeconds());
      out.accept(
          cluster.usage().since(servers).addPerOperation(rate, "file", files, timed.cpuSeconds()));
    }
    LocalFiles.delete(tree);
    LocalFiles.delete(Path.of(tree + "-got"));
  }

  static void putSmall(AshlarFileSystem files, long dir, String name, byte[] content)
      throws IOException {
    try (FileWriter writer =
        files.stage(dir, name, StageOptions.DEFAULT.withExpectedSize(content.length))) {
      writer.write(ByteBuffer.wrap(content));
      writer.commit();
    }
  }

  /** Commits a batch, and fails if any of its files is refused. */
  static void commit(FileBatch batch) throws IOException {
    for (MasterReply.PackedOutcome outcome : batch.commit()) {
      if (outcome.refusal() != null) {
        throw new IOException(outcome.refusal().detail());
      }
    }
  }

  static void getSmall(AshlarFileSystem files, String path, byte[] content) throws IOException {
    try (FileReader reader = files.reader(path)) {
      byte[] actual = new byte[content.length];
      reader.read(0, ByteBuffer.wrap(actual));
      if (!Arrays.equals(content, actual)) {
        throw new IOException(path + " has other bytes than were written");
      }
    }
  }

  void meta() throws IOException {
    int count = settings.files() * 5;
    try (AshlarFileSystem files = cluster.connect()) {
      long dir = files.mkdirs("/meta-" + System.nanoTime(), 0755).inode();
      out.accept(
          measureMetadata("create empty file", count, i -> files.mknod(dir, "c" + i, 0644, "")));
      out.accept(
          measureMetadata(
              "create, open and close",
              count / 5,
              i -> files.release(files.create(dir, "o" + i, 0644, true, ""))));
      out.accept(
          measureMetadata("stat by name", count * 5, i -> files.lookup(dir, "c" + i % count)));
      long listed = files.mkdirs("/listed-" + System.nanoTime(), 0755).inode();
      Parallel.run(
          settings.threads(),
          LIST_SIZE,
          i -> files.release(files.create(listed, "l" + i, 0644, true, "")));
      Result lists =
          measureMetadata(
              "list of " + LIST_SIZE, count / 10, i -> files.readdir(listed, "", LIST_SIZE));
      out.accept(lists.with("entries/s", lists.figure("per-s") * LIST_SIZE));
      out.accept(
          measureMetadata(
              "rename", count, i -> files.rename(dir, "c" + i, dir, "r" + i, false, false)));
      out.accept(measureMetadata("delete", count, i -> files.unlink(dir, "r" + i)));
      out.accept(measureMetadata("mkdir", count, i -> files.mkdir(dir, "d" + i, 0755)));
    }
  }

  private Result measureMetadata(String name, int count, Parallel.Operation operation)
      throws IOException {
    return cluster.measure(name, "op", settings.threads(), count, operation);
  }

  /**
   * Measures reads with servers down. A server holds data blocks of only some chunks of the large
   * file, so this also reads a single-chunk file, and kills the servers of its first data blocks.
   */
  void degraded() throws IOException {
    ensureLargeFile();
    Policy policy = Policy.parse(settings.policy());
    try (AshlarFileSystem files = cluster.connect()) {
      Attr chunk =
          putOnce(
              files, "chunk", Math.min(settings.bytes(), policy.chunkBytes()), new TransferMeter());
      List<String> servers = serversOf(files, chunk);
      for (int i = 0; i < WARM_UP_GETS; i++) {
        getLarge(files, "/big", new TransferMeter());
      }
      for (int lost = 0; lost <= Math.min(3, Math.min(policy.k(), policy.m())); lost++) {
        if (lost > 0) {
          cluster.kill(servers.get(lost - 1));
        }
        for (int i = 0; i < settings.repeat(); i++) {
          measureTransfer("get, " + lost + " servers lost", flow -> getLarge(files, "/big", flow));
          measureTransfer(
              "get, " + lost + " data blocks lost", flow -> getLarge(files, "/chunk", flow));
        }
        measureCommand("get by command, " + lost + " servers lost", "get", "/big", "-");
      }
    }
    cluster.up();
    cluster.run("wait-healthy", "--timeout", "120s");
  }

  /** Returns the servers that hold a file's first chunk, in block order. */
  private static List<String> serversOf(AshlarFileSystem files, Attr file) throws IOException {
    List<ClusterStatus.Disk> disks = files.admin().status().disks();
    return files
        .admin()
        .scanContent(new ScanContent(file.inode(), 0, 1))
        .files()
        .getFirst()
        .chunks()
        .getFirst()
        .place()
        .blocks()
        .stream()
        .flatMap(block -> disks.stream().filter(disk -> disk.id() == block.disk()))
        .map(ClusterStatus.Disk::server)
        .toList();
  }

  void memory() throws IOException {
    out.accept(cluster.memory("memory of all servers").with("processes", cluster.pids().size()));
  }
}
