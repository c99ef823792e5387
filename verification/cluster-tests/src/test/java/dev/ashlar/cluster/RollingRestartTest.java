package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The upgrade procedure: every server restarts in turn, and no operation of a client fails. */
@Tag("slow")
final class RollingRestartTest {
  private static final String POLICY = "rs-2-2";

  private final AtomicInteger rounds = new AtomicInteger();
  private volatile boolean finished;

  @Test
  void clientsSeeNoErrorWhileServersRestartOneAtATime(@TempDir Path dir) throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 3, 4);
        AshlarFileSystem fs = cluster.connect();
        ExecutorService thread = Executors.newSingleThreadExecutor()) {
      cluster.start();
      Future<?> load =
          thread.submit(() -> {
            work(fs);
            return null;
          });
      try {
        awaitProgress(load);
        for (int i = 1; i <= 3; i++) {
          cluster.stopMaster(i);
          assertEquals(1, cluster.run("wait-healthy", "--timeout=1s").exit());
          awaitProgress(load);
          cluster.start();
          cluster.run("wait-healthy").mustSucceed();
        }
        for (int i = 1; i <= 4; i++) {
          cluster.stopServer(i);
          awaitProgress(load);
          cluster.start();
          InProcessCluster.await(
              "full redundancy", () -> fs.admin().status().redundancy().missingBlocks() == 0);
        }
      } finally {
        finished = true;
      }
      load.get();
      for (int i = 0; i < rounds.get(); i++) {
        FixtureFiles.expect(fs, "file-" + i, FixtureFiles.bytes(i, 140_000));
      }
      cluster.run("wait-healthy").mustSucceed();
      cluster.run("fsck", "--verify").mustSucceed();
    }
  }

  /** Writes new files, and overwrites one whose lease is held throughout. */
  private void work(AshlarFileSystem fs) throws IOException {
    Random random = new Random(1);
    byte[] image = FixtureFiles.bytes(-1, 100_000);
    FileHandle handle =
        fs.open(FixtureFiles.put(fs, "image", image, POLICY).inode(), OpenMode.WRITE);
    for (int i = 0; !finished; i = rounds.incrementAndGet()) {
      FixtureFiles.put(fs, "file-" + i, FixtureFiles.bytes(i, 140_000), POLICY);
      byte[] change = FixtureFiles.bytes(i, 8192);
      int offset = random.nextInt(image.length - change.length);
      System.arraycopy(change, 0, image, offset, change.length);
      fs.write(handle, offset, ByteBuffer.wrap(change));
      fs.fsync(handle);
      FixtureFiles.expect(fs, "image", image);
    }
    fs.release(handle);
  }

  private void awaitProgress(Future<?> load) throws Exception {
    int target = rounds.get() + 2;
    InProcessCluster.await(
        "the client to make progress", () -> load.isDone() || rounds.get() >= target);
    if (load.isDone()) {
      load.get();
    }
  }
}
