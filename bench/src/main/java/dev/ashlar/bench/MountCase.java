package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;

/** Measures a FUSE mount with dd, fio and find. */
record MountCase(Settings settings, BenchCluster cluster, Consumer<Result> out) {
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
      MountJobs jobs = new MountJobs(settings, cluster, root(), out);
      jobs.sequential(source, large);
      jobs.small();
      jobs.random(large);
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
        new MountJobs(settings, cluster, root(), out).syncedWrites(root().resolve("mount-fsync"));
      }
    } finally {
      cluster.run("umount", "--force", root().toString());
    }
  }

  private long mountPid() throws IOException {
    return ProcessHandle.allProcesses()
        .filter(
            p -> p.info().commandLine().orElse("").contains(" mount " + root() + " --foreground"))
        .findFirst()
        .orElseThrow(() -> new IOException("No process serves " + root()))
        .pid();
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
