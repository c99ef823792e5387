package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Measures leader failover: the time from a SIGKILL of the leading master to the next acknowledged
 * change, while clients send changes continuously.
 */
record FailoverCase(Settings settings, BenchCluster cluster, Consumer<Result> out) {
  private static final long TIMEOUT_SECONDS = 30;

  /** The number of changes per client before the kill. */
  private static final int WARM_UP = 200;

  void run() throws IOException, InterruptedException {
    try (AshlarFileSystem files = cluster.connect()) {
      for (int i = 0; i < settings.repeat(); i++) {
        long dir = files.mkdirs("/failover-" + System.nanoTime(), 0755).inode();
        measureOnce(files, dir);
        cluster.up();
      }
    }
  }

  void measureOnce(AshlarFileSystem files, long dir) throws IOException, InterruptedException {
    CountDownLatch warm = new CountDownLatch(settings.threads() * WARM_UP);
    CountDownLatch changed = new CountDownLatch(1);
    AtomicBoolean killed = new AtomicBoolean();
    AtomicInteger names = new AtomicInteger();
    AtomicInteger failed = new AtomicInteger();
    List<Thread> clients = new ArrayList<>();
    try {
      for (int i = 0; i < settings.threads(); i++) {
        clients.add(
            Thread.ofPlatform()
                .name("failover-" + i)
                .daemon()
                .start(() -> {
                  while (changed.getCount() > 0) {
                    boolean after = killed.get(); // a request sent now goes to the next leader
                    try {
                      files.mkdir(dir, "d" + names.incrementAndGet(), 0755);
                      warm.countDown();
                      if (after) {
                        changed.countDown();
                      }
                    } catch (AshlarException e) {
                      failed.incrementAndGet(); // errors that reach the caller
                    }
                  }
                }));
      }
      await(warm, "The first changes did not end");
      String leader = files.admin().status().leader();
      cluster.kill(leader);
      killed.set(true);
      long start = System.nanoTime();
      await(changed, "Nothing could be changed after " + leader + " was killed");
      double seconds = (System.nanoTime() - start) / 1e9;
      out.accept(
          Result.of("failover").with("to-next-change-s", seconds).with("failed", failed.get()));
    } finally {
      changed.countDown();
      for (Thread client : clients) {
        client.join(TimeUnit.SECONDS.toMillis(TIMEOUT_SECONDS));
      }
    }
  }

  private static void await(CountDownLatch latch, String timeoutMessage)
      throws IOException, InterruptedException {
    if (!latch.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
      throw new IOException(timeoutMessage + " within " + TIMEOUT_SECONDS + " s");
    }
  }
}
