package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.SplittableRandom;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The caches of a gateway's volumes stay within its memory. */
@NullMarked
@Tag("extended")
@ExtendWith(SharedCluster.class)
class GatewayMemoryTest {
  private static final int BLOCK = 4096;

  private static VolumeService volumes(AshlarFileSystem fs) {
    return new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofMinutes(1));
  }

  private static ByteBuffer read(VolumeConnection client, long offset, int length)
      throws AshlarException {
    ByteBuffer bytes = ByteBuffer.allocate(length);
    client.device().read(offset, bytes);
    return bytes.clear();
  }

  @Test
  void extentsOfAllVolumesShareOneLimitAndAreReleasedWithThem(LocalCluster cluster)
      throws IOException {
    byte[] content = new byte[9 << 20];
    new SplittableRandom(1).nextBytes(content);
    VolumeRef name = VolumeRef.parse("many-extents");
    VolumeRef snapshot = VolumeRef.parse("many-extents@one");
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
      volumes(fs).create(name, content.length, "mirror-1-16k-16k");
      try (AttachedVolume volume = volumes(fs).attach(name, () -> 8 << 20)) {
        volume.write(0, ByteBuffer.wrap(content));
      }
      volumes(fs).snapshot(snapshot);
      int memory = 2 << 20;
      int limit = memory / 6; // holds the extents of one volume, but not of both
      VolumeHost host = new VolumeHost(volumes(fs), memory, true);
      try (VolumeConnection first = host.connect(name, true, VolumeClients.named("first"));
          VolumeConnection second = host.connect(snapshot, true, VolumeClients.named("second"))) {
        assertEquals(ByteBuffer.wrap(content), read(first, 0, content.length));
        assertEquals(ByteBuffer.wrap(content), read(second, 0, content.length));
        assertTrue(fs.extentCacheBytes() > limit / 2 && fs.extentCacheBytes() <= limit);
      }
      assertEquals(0, fs.extentCacheBytes());
    }
  }

  @Test
  void idleSnapshotReleasesItsReadAhead(LocalCluster cluster) throws IOException {
    byte[] content = new byte[3 << 20];
    new SplittableRandom(2).nextBytes(content);
    VolumeRef name = VolumeRef.parse("read-ahead");
    VolumeRef snapshot = VolumeRef.parse("read-ahead@one");
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
      volumes(fs).create(name, content.length, "");
      try (AttachedVolume volume = volumes(fs).attach(name, () -> 8 << 20)) {
        volume.write(0, ByteBuffer.wrap(content));
      }
      volumes(fs).snapshot(snapshot);
      VolumeHost host = new VolumeHost(volumes(fs), VolumeConfig.DEFAULT_MEMORY_BYTES, true);
      try (VolumeConnection client = host.connect(snapshot, true, VolumeClients.named("client"))) {
        int offset = 2 << 20;
        var _ = read(client, 0, offset);
        Calls.Call<Boolean, AshlarException> readsFromServers =
            () -> {
              long before = fs.stats().blockReads();
              assertEquals(ByteBuffer.wrap(content, offset, BLOCK), read(client, offset, BLOCK));
              return fs.stats().blockReads() > before;
            };
        Await.until(
            "the block is read ahead", Duration.ofSeconds(30), () -> !readsFromServers.run());
        Await.until("the window is released", Duration.ofSeconds(30), readsFromServers::run);
      }
    }
  }
}
