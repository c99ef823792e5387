package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Measures a FUSE mount with dd, fio and find. */
record MountCase(Settings settings, BenchCluster cluster, Consumer<Result> out) {
  private static final int SMALL_BYTES = 16 << 10;
  private static final int FILES_PER_DIRECTORY = 1000;
  private static final int TREE_THREADS = 128;

  private Path root() {
    return cluster.mountPoint();
  }

  void run(Path source) throws IOException, InterruptedException {
    Files.createDirectories(root());
    cluster.run("mount", root().toString(), "--log", root() + ".log");
    try {
      long pid = mountPid();
      Path large = root().resolve("mount-large");
      sequential(source, large);
      small();
      random(large);
      Files.delete(large);
      out.accept(
          Result.of("mount after I/O").with("peak-rss-MiB", ResourceUsage.peakResidentMib(pid)));
      out.accept(find().with("peak-rss-MiB", ResourceUsage.peakResidentMib(pid)));
    } finally {
      cluster.run("umount", "--force", root().toString());
    }
  }

  /** Measures only the synced writes, on a copy of the source. */
  void runFsync(Path source) throws IOException, InterruptedException {
    Files.createDirectories(root());
    cluster.run("put", source.toString(), "/mount-fsync");
    cluster.run("mount", root().toString(), "--log", root() + ".log");
    try {
      for (int i = 0; i < settings.repeat(); i++) {
        syncedWrites(root().resolve("mount-fsync"));
      }
    } finally {
      cluster.run("umount", "--force", root().toString());
    }
  }

  private void syncedWrites(Path file) throws IOException, InterruptedException {
    fio("write+fsync, depth 1", file, "--rw=randwrite", "--iodepth=1", "--fsync=1");
  }

  private long mountPid() throws IOException {
    return ProcessHandle.allProcesses()
        .filter(
            p -> p.info().commandLine().orElse("").contains(" mount " + root() + " --foreground"))
        .findFirst()
        .orElseThrow(() -> new IOException("No process serves " + root()))
        .pid();
  }

  private void sequential(Path source, Path file) throws IOException {
    for (int i = 0; i < settings.repeat(); i++) {
      Files.deleteIfExists(file);
      cluster.execute(List.of("cat", source.toString())); // into the page cache
      dd("mount write with fsync", "if=" + source, "of=" + file, "conv=fsync");
      BasicCases.dropCaches();
      dd("mount read, cold", "if=" + file);
    }
    if (Files.mismatch(source, file) >= 0) {
      throw new IOException(file + " differs from what was written");
    }
  }

  private void dd(String name, String... operands) throws IOException {
    List<String> command = Stream.concat(Stream.of("dd", "bs=1M"), Stream.of(operands)).toList();
    out.accept(
        Result.of(name)
            .with("MB/s", settings.bytes() / 1e6 / cluster.execute(command).wallSeconds()));
  }

  private void small() throws IOException {
    byte[] content = new byte[SMALL_BYTES];
    new Random(1).nextBytes(content);
    for (int run = 0; run < settings.repeat(); run++) {
      Path dir = Files.createDirectory(root().resolve("mount-small-" + run));
      out.accept(
          Parallel.run(
                  settings.threads(),
                  settings.files(),
                  i -> Files.write(dir.resolve("f" + i), content, StandardOpenOption.CREATE_NEW))
              .into(Result.of("mount 16 KiB files, write")));
      out.accept(
          Parallel.run(
                  settings.threads(),
                  settings.files(),
                  i -> Files.readAllBytes(dir.resolve("f" + i)))
              .into(Result.of("mount 16 KiB files, read")));
    }
    // The kernel creates the files of one directory one at a time.
    Path[] dirs = new Path[4 * settings.threads()];
    for (int i = 0; i < dirs.length; i++) {
      dirs[i] = Files.createDirectory(root().resolve("mount-spread-" + i));
    }
    out.accept(
        Parallel.run(
                settings.threads(),
                settings.files(),
                i ->
                    Files.write(
                        dirs[i % dirs.length].resolve("f" + i),
                        content,
                        StandardOpenOption.CREATE_NEW))
            .into(Result.of("mount 16 KiB files, " + dirs.length + " directories")));
  }

  private void random(Path file) throws IOException, InterruptedException {
    syncedWrites(file);
    for (int depth : new int[] {1, 16}) {
      for (String pattern : List.of("randwrite", "randread")) {
        fio(pattern + ", depth " + depth, file, "--rw=" + pattern, "--iodepth=" + depth);
      }
    }
  }

  private void fio(String name, Path file, String... options)
      throws IOException, InterruptedException {
    List<String> job =
        new ArrayList<>(
            List.of(
                "--filename=" + file,
                "--bs=4k",
                "--direct=1",
                "--ioengine=libaio",
                "--time_based",
                "--runtime=" + settings.seconds()));
    job.addAll(List.of(options));
    Result result = Fio.run("mount 4 KiB " + name, job, settings.dir().resolve("fio.out"));
    // These latencies exclude io_submit, in which a mount does the I/O.
    result.figures().keySet().removeIf(figure -> figure.endsWith("-ms"));
    out.accept(result);
  }

  /** The tree is created through the library, so the mount has seen none of it. */
  private Result find() throws IOException {
    try (AshlarFileSystem fs = cluster.connect();
        PosixFileSystem posix = new PosixFileSystem(fs)) {
      Owner owner = new Owner(0, 0);
      long top = posix.mkdir(Attr.ROOT, "mount-tree", 0755, owner).inode();
      long[] dirs = new long[Math.ceilDiv(settings.treeFiles(), FILES_PER_DIRECTORY)];
      for (int i = 0; i < dirs.length; i++) {
        dirs[i] = posix.mkdir(top, "d" + i, 0755, owner).inode();
      }
      Parallel.run(
          TREE_THREADS,
          settings.treeFiles(),
          i -> posix.mknod(dirs[i / FILES_PER_DIRECTORY], "f" + i, NodeType.FILE, 0644, 0, owner));
    }
    double seconds =
        cluster
            .execute(List.of("find", root().resolve("mount-tree").toString(), "-ls"))
            .wallSeconds();
    return Result.of("mount find -ls")
        .with("files", settings.treeFiles())
        .with("per-s", settings.treeFiles() / seconds);
  }
}
