package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.maintenance.BackgroundReclamation;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.message.WorkShare;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The garbage of volumes, and the copies that remove it, leave a small cluster's other clients
 * their space.
 */
@Tag("slow")
class VolumeNeighborTest extends StoreFixture {
  private static final int VOLUMES = 3;
  private static final int WRITE_BLOCKS = 16;

  /** With the blocks that the snapshots keep, the distinct data takes up to 79 %. */
  private static final double LIVE_SHARE = 0.76;

  private static final double SNAPSHOT_SHARE = 0.015;
  private static final double OVERWRITTEN_SHARE = 0.17;

  @Override
  void configure() {
    cluster.empty().layout(3, "rs-4-2");
    cluster.diskBytes(112 << 20);
  }

  @Test
  void filesCanBeWrittenWhileVolumesAreOverwrittenBelowEightyPercent() throws Exception {
    long capacity = fs.admin().space("").usableBytes();
    int blocks = ((int) (LIVE_SHARE * capacity / VOLUMES / BLOCK / WRITE_BLOCKS)) * WRITE_BLOCKS;
    List<int[]> contents = new ArrayList<>();
    for (int i = 0; i < VOLUMES; i++) {
      contents.add(createFilled("v" + i, blocks));
      volumes.snapshot(name("v" + i + "@0"));
    }
    absorbAll();

    AtomicBoolean done = new AtomicBoolean();
    try (AshlarFileSystem jobClient = cluster.connect();
        AshlarFileSystem neighbor = cluster.connect();
        ExecutorService threads = Executors.newCachedThreadPool()) {
      Future<?> job = threads.submit(() -> runJob(jobClient, done));
      Future<List<String>> refusals = threads.submit(() -> replaceFile(neighbor, done));
      try {
        List<Callable<Boolean>> guests =
            IntStream.range(0, VOLUMES)
                .<Callable<Boolean>>mapToObj(i ->
                    () ->
                        overwrite(
                            "v" + i,
                            contents.get(i),
                            capacity,
                            new Random(Seed.random().nextLong() + i)))
                .toList();
        for (Future<Boolean> guest : threads.invokeAll(guests)) {
          assertTrue(guest.get());
        }
      } finally {
        done.set(true);
      }
      job.get();
      assertEquals(List.of(), refusals.get());
    }
    for (int i = 0; i < VOLUMES; i++) {
      verify("v" + i, contents.get(i));
    }
  }

  private boolean overwrite(String volume, int[] tags, long capacity, Random random)
      throws IOException {
    int writes = (int) (SNAPSHOT_SHARE * capacity / VOLUMES / BLOCK / WRITE_BLOCKS);
    try (AttachedVolume attached =
        new VolumeService(fs, RealWorld.INSTANCE, "guest", Duration.ofMinutes(3))
            .attach(name(volume), MEMORY)) {
      for (int snapshot = 1; snapshot <= OVERWRITTEN_SHARE / SNAPSHOT_SHARE; snapshot++) {
        for (int i = 0; i < writes; i++) {
          write(
              attached,
              tags,
              random.nextInt(tags.length / WRITE_BLOCKS) * WRITE_BLOCKS,
              WRITE_BLOCKS,
              1 + snapshot);
        }
        attached.flush();
        volumes.snapshot(name(volume + "@" + snapshot));
        volumes.remove(name(volume + "@" + (snapshot - 1)));
      }
    }
    return true;
  }

  private static boolean runJob(AshlarFileSystem client, AtomicBoolean done) throws Exception {
    Job job = new BackgroundReclamation(client, () -> WorkShare.ALL);
    while (!done.get()) {
      job.run();
      Thread.sleep(job.pause());
    }
    return true;
  }

  /** Returns the refusals. */
  private static List<String> replaceFile(AshlarFileSystem client, AtomicBoolean done)
      throws Exception {
    List<String> refusals = new ArrayList<>();
    while (!done.get()) {
      try (FileWriter file = client.stage("/neighbor", StageOptions.DEFAULT)) {
        file.write(ByteBuffer.allocate(100_000));
        var _ = file.commit();
      } catch (AshlarException e) {
        refusals.add(e.code().toString());
      }
      Thread.sleep(500); // the pace of its load
    }
    return refusals;
  }
}
