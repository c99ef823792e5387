package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Random 8 KiB writes keep metadata and space bounded. For a long run, pass {@code
 * -Dashlar.randomWrites.mib=1024 -Dashlar.randomWrites.seconds=600}.
 */
@Tag("slow")
class RandomWritesTest {
  private static final int BLOCK_BYTES = 8 << 10;
  private static final int WRITES_PER_FSYNC = 256;
  private static final int MIN_WRITES = 8_192;
  private static final long SIZE = Long.getLong("ashlar.randomWrites.mib", 32) << 20;
  private static final Duration DURATION =
      Duration.ofSeconds(Long.getLong("ashlar.randomWrites.seconds", 0));
  private static final int BLOCKS = (int) (SIZE / BLOCK_BYTES);

  private static final long MAX_EXTENTS = 3_072 + SIZE / (64 << 10);

  /** The further extents that a writer leaves to the cluster's compactor. */
  private static final long CLIENT_ALLOWANCE = 262_144;

  private static ByteBuffer block(long stamp) {
    byte[] bytes = new byte[BLOCK_BYTES];
    new SplittableRandom(stamp).nextBytes(bytes);
    return ByteBuffer.wrap(bytes);
  }

  private static long rawUsed(AshlarFileSystem fs) throws AshlarException {
    return fs.admin().status().disks().stream().mapToLong(ClusterStatus.Disk::usedBytes).sum();
  }

  @Test
  @Timeout(value = 1, unit = TimeUnit.HOURS)
  void metadataAndSpaceStayBounded() throws IOException {
    Random random = Seed.random();
    long[] stamps = random.longs(BLOCKS).toArray();
    try (LocalCluster cluster = LocalCluster.embedded(3, "rs-2-1");
        AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
      FileHandle handle = fs.create(Attr.ROOT, "f", 0644, true, "");
      for (long stamp : stamps) {
        fs.append(handle, block(stamp));
      }
      fs.fsync(handle);
      long writes = 0;
      long maxExtents = 0;
      long maxStored = 0;
      long maxRaw = 0;
      long start = System.nanoTime();
      while (writes < MIN_WRITES || System.nanoTime() - start < DURATION.toNanos()) {
        for (int i = 0; i < WRITES_PER_FSYNC; i++) {
          int index = random.nextInt(BLOCKS);
          stamps[index] = random.nextLong();
          fs.write(handle, (long) index * BLOCK_BYTES, block(stamps[index]));
        }
        fs.fsync(handle);
        writes += WRITES_PER_FSYNC;
        int index = random.nextInt(BLOCKS);
        verify(fs, handle, index, stamps[index]);
        maxExtents = Math.max(maxExtents, fs.internal().usage(handle.inode()).usage().extents());
        if (writes % (MIN_WRITES / 2) == 0) {
          maxStored = Math.max(maxStored, storedBytes(fs, handle.inode()));
        }
        maxRaw = Math.max(maxRaw, rawUsed(fs));
      }
      String figures =
          String.format(
              Locale.ROOT,
              "%d writes to %d MiB in %.1f s; at most %d extents, %d MiB in chunks, %d MiB on disks",
              writes,
              SIZE >> 20,
              (System.nanoTime() - start) / 1e9,
              maxExtents,
              maxStored >> 20,
              maxRaw >> 20);
      System.out.println(figures);
      assertTrue(maxExtents <= MAX_EXTENTS + CLIENT_ALLOWANCE, figures);
      // The limit allows for parity, and for chunks that await deletion.
      assertTrue(maxRaw <= 5 * SIZE + (1 << 30), figures);
      Await.until(
          "the cluster has merged the extents while the file is open",
          Duration.ofMinutes(5),
          () ->
              fs.internal().usage(handle.inode()).usage().extents() <= MAX_EXTENTS
                  && storedBytes(fs, handle.inode()) <= 2 * SIZE + (16 << 20));
      Await.until(
          "overwritten data leaves the disks while the file is open",
          Duration.ofMinutes(2),
          () -> rawUsed(fs) <= 3 * SIZE);
      FileHandle reading = fs.open(handle.inode(), OpenMode.READ);
      for (int index = 0; index < BLOCKS; index++) {
        verify(fs, reading, index, stamps[index]);
      }
      fs.release(reading);
      fs.release(handle);
      cluster.run("fsck").mustSucceed();
    }
  }

  private static void verify(AshlarFileSystem fs, FileHandle handle, int index, long stamp)
      throws IOException {
    ByteBuffer read = ByteBuffer.allocate(BLOCK_BYTES);
    fs.read(handle, (long) index * BLOCK_BYTES, read);
    assertEquals(block(stamp), read.flip(), "block " + index);
  }

  /** The size of the chunks that the file refers to, including their dead bytes. */
  private static long storedBytes(AshlarFileSystem fs, long inode) throws IOException {
    Map<Long, Long> byChunk = new HashMap<>();
    for (long offset = 0; offset < SIZE; ) {
      ExtentReply.Extents page =
          fs.internal()
              .extents(
                  new ExtentRequest.GetExtents(
                      inode, ExtentCommand.LATEST, offset, SIZE, ExtentRequest.MAX_LIMIT, 0));
      page.chunks()
          .forEach(chunk -> byChunk.put(chunk.place().chunk(), chunk.place().storedLength()));
      offset = page.end();
    }
    return byChunk.values().stream().mapToLong(Long::longValue).sum();
  }
}
