package dev.ashlar.cli.fill;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;

/** Writes and checks content that follows from a seed and a name. Thread-safe. */
record SeededFiles(AshlarFileSystem fs, World world, long seed) {
  private static final int THREADS = 8;
  private static final long STALLED_MINUTES = 10;

  interface Task {
    void run(int index) throws AshlarException;
  }

  SplittableRandom random(String name) {
    return new SplittableRandom(new SplittableRandom(seed).nextLong() + name.hashCode());
  }

  byte[] content(String name, int length) {
    byte[] content = new byte[length];
    random(name).nextBytes(content);
    return content;
  }

  void put(String path, byte[] content) throws AshlarException {
    try (FileWriter writer =
        fs.stage(path, StageOptions.DEFAULT.withExpectedSize(content.length))) {
      var _ = writer.write(ByteBuffer.wrap(content));
      var _ = writer.commit();
    }
  }

  void verify(String path, byte[] expected) throws AshlarException {
    try (FileReader reader = fs.reader(path)) {
      compare(path, expected, read(reader));
    }
  }

  static byte[] read(FileReader reader) throws AshlarException {
    ByteBuffer content = ByteBuffer.allocate(Math.toIntExact(reader.size()));
    var _ = reader.read(0, content);
    return content.array();
  }

  /** Fails with CORRUPT unless the contents are equal. */
  static void compare(String name, byte[] expected, byte[] actual) throws AshlarException {
    int offset = Arrays.mismatch(expected, actual);
    if (offset >= 0) {
      throw new AshlarException(
          ErrorCode.CORRUPT, name + " differs from the written content at byte " + offset);
    }
  }

  /**
   * Runs a task for each index from {@code from} to below {@code to}, several at a time. After a
   * failure, it waits for the running tasks and starts no more.
   */
  void forEach(int from, int to, Task task) throws AshlarException {
    AtomicInteger next = new AtomicInteger(from);
    List<CompletableFuture<Boolean>> threads = new ArrayList<>();
    for (int i = 0; i < THREADS; i++) {
      CompletableFuture<Boolean> done = new CompletableFuture<>();
      threads.add(done);
      world.startLight(
          "used-data",
          () -> {
            try {
              for (int index = next.getAndIncrement(); index < to; index = next.getAndIncrement()) {
                task.run(index);
              }
              done.complete(true);
            } catch (AshlarException | RuntimeException e) {
              next.set(to);
              done.completeExceptionally(e);
            }
          });
    }
    await(CompletableFuture.allOf(threads.toArray(CompletableFuture<?>[]::new)), next);
  }

  private void await(CompletableFuture<?> all, AtomicInteger progress) throws AshlarException {
    while (true) {
      int before = progress.get();
      try {
        var _ = world.await(all, TimeUnit.MINUTES.toNanos(STALLED_MINUTES));
        return;
      } catch (TimeoutException e) {
        if (progress.get() == before) {
          throw new AshlarException(
              ErrorCode.TIMEOUT, "No file was finished in " + STALLED_MINUTES + " minutes", e);
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new AshlarException(ErrorCode.TIMEOUT, "Interrupted", e);
      } catch (ExecutionException e) {
        if (e.getCause() instanceof AshlarException failure) {
          throw failure;
        }
        throw new IllegalStateException(e.getCause());
      }
    }
  }
}
