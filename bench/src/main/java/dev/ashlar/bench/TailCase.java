package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.function.Consumer;

/**
 * Measures the tail latency of reads and writes, and the number of hedged requests, with all chunk
 * servers running and with one paused by SIGSTOP.
 */
record TailCase(Settings settings, BenchCluster cluster, Consumer<Result> out) {
  private static final int READ_BYTES = 256 << 10;
  private static final int WRITE_BYTES = 1 << 20;

  /**
   * @param file the name of an existing large file in the root directory
   */
  void run(String file) throws IOException {
    try (AshlarFileSystem files = cluster.connect()) {
      long inode = files.lookup(Attr.ROOT, file).inode();
      reads(files, inode, "read 256 KiB at random, first");
      reads(files, inode, "read 256 KiB at random");
      writes(files, "put 1 MiB, first");
      writes(files, "put 1 MiB");
      cluster.signal("server-1", "STOP");
      try {
        reads(files, inode, "read, a server stopped");
        writes(files, "put, a server stopped");
      } finally {
        cluster.signal("server-1", "CONT");
      }
      cluster.run("wait-healthy", "--timeout", "120s");
    }
  }

  private void reads(AshlarFileSystem files, long inode, String name) throws IOException {
    try (FileReader reader = files.reader(inode)) {
      long places = settings.bytes() / READ_BYTES;
      int count = settings.files() * 10; // enough samples for the 99.9th percentile
      long requests = files.stats().blockReads();
      long hedged = files.stats().hedgedReads();
      Parallel.Operation read =
          i -> {
            ByteBuffer into = ByteBuffer.allocate(READ_BYTES);
            reader.read(new SplittableRandom(i).nextLong(places) * READ_BYTES, into);
            if (into.hasRemaining()) {
              throw new IOException("Read " + into.position() + " of " + READ_BYTES + " bytes");
            }
          };
      out.accept(
          cluster
              .measure(name, "read", settings.threads(), count, read)
              .with("requests/read", (files.stats().blockReads() - requests) / (double) count)
              .with("hedged/read", (files.stats().hedgedReads() - hedged) / (double) count));
    }
  }

  private void writes(AshlarFileSystem files, String name) throws IOException {
    byte[] content = new byte[WRITE_BYTES];
    new Random(9).nextBytes(content);
    long dir = files.mkdirs("/tail-" + System.nanoTime(), 0755).inode();
    Parallel.Operation put = i -> BasicCases.putSmall(files, dir, "f" + i, content);
    out.accept(cluster.measure(name, "put", settings.threads(), settings.files(), put));
  }
}
