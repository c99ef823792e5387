package dev.ashlar.bench;

import dev.ashlar.bench.Parallel.Times;
import dev.ashlar.chunkserver.store.io.DirectOption;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.rpc.PayloadPool;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Measures the hardware cost of the work that any such storage system must do: reading a file,
 * checksums, loopback transfers, disk writes and syncs. The sums are lower bounds for the cost of a
 * put and a get on this machine; encoding adds little.
 */
final class MachineCase {
  private static final int BUFFER_BYTES = 1 << 20;
  private static final int CELL = 64 << 10;
  private static final int ALIGNMENT = 4096;
  private static final int SYNCS = 1000;
  private static final int ROUND_TRIPS = 400_000;
  private static final int REQUEST_BYTES = 100;
  private static final double GIB = 1 << 30;
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final Settings settings;
  private final Consumer<Result> out;
  private final Policy policy;

  MachineCase(Settings settings, Consumer<Result> out) {
    this.settings = settings;
    this.out = out;
    policy = Policy.parse(settings.policy());
  }

  /**
   * @param source a local file of {@code --size} bytes
   */
  void run(Path source) throws IOException {
    reads(source); // warms the page cache
    double read = cost("read a cached file", () -> reads(source));
    double crc = cost("CRC32C of cells in the cache", this::checksums);
    double buffers = cost("loopback, from buffers", () -> loopback(null));
    double sendfile = cost("loopback, from a cached file", () -> loopback(source));
    Path file = Files.createTempFile(settings.dir(), "machine", "");
    try {
      double write = cost("write past the page cache", () -> writes(file));
      double stored = (double) policy.width() / policy.k();
      bound("a put costs at least", read + stored * (2 * crc + buffers + write));
      bound("a get costs at least", sendfile + crc);
    } finally {
      Files.delete(file);
    }
    measureSyncs(1);
    measureSyncs(policy.width());
    measureRoundTrips(settings.threads());
  }

  private interface Work {
    void run() throws IOException;
  }

  /** Returns CPU seconds per GiB. Takes the best of several runs, to exclude JIT compilation. */
  private double cost(String name, Work work) throws IOException {
    double seconds = Double.MAX_VALUE;
    double cpu = Double.MAX_VALUE;
    for (int i = 0; i < settings.repeat(); i++) {
      ResourceUsage before = ResourceUsage.ofCurrentProcess();
      long start = System.nanoTime();
      work.run();
      seconds = Math.min(seconds, (System.nanoTime() - start) / 1e9);
      cpu =
          Math.min(
              cpu,
              ResourceUsage.ofCurrentProcess().since(before).cpuSeconds()
                  / (settings.bytes() / GIB));
    }
    out.accept(
        Result.of(name).with("MB/s", settings.bytes() / 1e6 / seconds).with("cpu-s/GiB", cpu));
    return cpu;
  }

  private void bound(String name, double cpu) {
    int cores = Runtime.getRuntime().availableProcessors();
    out.accept(
        Result.of(name).with("cpu-s/GiB", cpu).with("MB/s at most", GIB / 1e6 / cpu * cores));
  }

  private static void reads(Path source) throws IOException {
    ByteBuffer into = ByteBuffer.allocateDirect(BUFFER_BYTES);
    try (FileChannel channel = FileChannel.open(source)) {
      while (channel.read(into.clear()) >= 0) {}
    }
  }

  private void checksums() {
    ByteBuffer cell = ByteBuffer.allocateDirect(CELL);
    CRC32C crc = new CRC32C();
    for (long done = 0; done < settings.bytes(); done += CELL) {
      crc.update(cell.clear());
    }
  }

  /**
   * @param file the file to send, or null to send one buffer repeatedly
   */
  private void loopback(@Nullable Path file) throws IOException {
    AtomicReference<@Nullable IOException> failed = new AtomicReference<>();
    try (ServerSocketChannel listening = ServerSocketChannel.open()) {
      listening.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      Thread receiver =
          Thread.ofPlatform()
              .name("machine-receiver")
              .daemon()
              .start(() -> {
                ByteBuffer into = ByteBuffer.allocateDirect(CELL);
                try (SocketChannel from = listening.accept()) {
                  while (from.read(into.clear()) >= 0) {}
                } catch (IOException e) {
                  failed.set(e);
                }
              });
      try (SocketChannel to = SocketChannel.open(listening.getLocalAddress())) {
        send(file, to);
      }
      if (!receiver.join(TIMEOUT)) {
        throw new IOException("The loopback transfer ended early");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted", e);
    }
    IOException e = failed.get();
    if (e != null) {
      throw e;
    }
  }

  private void send(@Nullable Path file, SocketChannel to) throws IOException {
    if (file == null) {
      ByteBuffer from = ByteBuffer.allocateDirect(BUFFER_BYTES);
      for (long done = 0; done < settings.bytes(); done += BUFFER_BYTES) {
        from.clear();
        while (from.hasRemaining()) {
          to.write(from);
        }
      }
    } else {
      try (FileChannel from = FileChannel.open(file)) {
        for (long done = 0; done < settings.bytes(); ) {
          done += from.transferTo(done, BUFFER_BYTES, to);
        }
      }
    }
  }

  private void writes(Path file) throws IOException {
    byte[] content = new byte[BUFFER_BYTES];
    new Random(3).nextBytes(content);
    ByteBuf piece = PayloadPool.buffer(BUFFER_BYTES).writeBytes(content); // as in a chunk server
    ByteBuffer from = piece.nioBuffer();
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.APPEND, DirectOption.get())) {
      for (long done = 0; done < settings.bytes(); ) {
        done += channel.write(from.clear());
      }
      channel.force(false);
    } finally {
      piece.release();
    }
  }

  /**
   * Measures request-response round trips, with one connection and one echo thread per client
   * thread. This is a lower bound for the latency of a name lookup.
   */
  private void measureRoundTrips(int threads) throws IOException {
    List<SocketChannel> connections = new ArrayList<>();
    try (ServerSocketChannel listening = ServerSocketChannel.open()) {
      listening.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      for (int i = 0; i < threads; i++) {
        connections.add(SocketChannel.open(listening.getLocalAddress()));
        SocketChannel accepted = listening.accept();
        connections.add(accepted);
        var _ = Thread.ofPlatform().name("machine-echo-" + i).daemon().start(() -> echo(accepted));
      }
      AtomicInteger next = new AtomicInteger();
      ThreadLocal<SocketChannel> own =
          ThreadLocal.withInitial(() -> connections.get(2 * next.getAndIncrement()));
      ThreadLocal<ByteBuffer> buffer =
          ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(REQUEST_BYTES));
      ResourceUsage before = ResourceUsage.ofCurrentProcess();
      Times times =
          Parallel.run(
              threads,
              ROUND_TRIPS,
              i -> {
                ByteBuffer question = buffer.get();
                own.get().write(question.clear());
                question.clear();
                while (question.hasRemaining() && own.get().read(question) >= 0) {}
              });
      double cpu = ResourceUsage.ofCurrentProcess().since(before).cpuSeconds();
      out.accept(
          times
              .into(Result.of("question and answer over loopback, " + threads + " threads"))
              .with("cpu-us", cpu * 1e6 / ROUND_TRIPS));
    } finally {
      for (SocketChannel connection : connections) {
        connection.close();
      }
    }
  }

  private static void echo(SocketChannel accepted) {
    ByteBuffer question = ByteBuffer.allocateDirect(REQUEST_BYTES);
    try {
      while (accepted.read(question) >= 0) {
        if (!question.hasRemaining()) {
          accepted.write(question.flip());
          question.clear();
        }
      }
    } catch (IOException e) {
      // the client has closed the connection, or reports the error itself
    }
  }

  /** Measures 4 KiB appends with a sync, rotating over one file per thread. */
  private void measureSyncs(int threads) throws IOException {
    List<Path> paths = new ArrayList<>();
    List<FileChannel> files = new ArrayList<>();
    try {
      for (int i = 0; i < threads; i++) {
        Path path = Files.createTempFile(settings.dir(), "machine", "");
        paths.add(path);
        files.add(FileChannel.open(path, StandardOpenOption.WRITE));
      }
      ResourceUsage before = ResourceUsage.of(List.of(), settings.dir());
      Times times =
          Parallel.run(
              threads,
              SYNCS,
              i -> {
                FileChannel file = files.get(i % threads);
                file.write(ByteBuffer.allocate(ALIGNMENT), (long) i / threads * ALIGNMENT);
                file.force(false);
              });
      ResourceUsage used = ResourceUsage.of(List.of(), settings.dir()).since(before);
      out.accept(
          times
              .into(Result.of("append 4 KiB and sync, " + threads + " at a time"))
              .with("flushes/sync", (double) used.disk().flushes() / SYNCS));
    } finally {
      for (FileChannel file : files) {
        file.close();
      }
      for (Path path : paths) {
        Files.delete(path);
      }
    }
  }
}
