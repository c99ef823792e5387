package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.catalog.Catalog;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests {@code up --busy}, which gives a cluster a snapshot, a quota, a backup pin and an active
 * volume.
 */
@Tag("slow")
class BusyClusterTest {
  @Test
  void busyFlagIsIdempotentAndPersistsAcrossRestarts() throws IOException {
    try (LocalCluster cluster = LocalCluster.startEmpty(1, 2, "mirror-2");
        AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
      assertTrue(cluster.tryUp(List.of("--busy")).err().contains("before using --busy"));
      cluster.down();
      cluster.up(List.of("--busy"));
      cluster.up(List.of("--busy"));
      assertEquals(1, fs.snapshots().list(Attr.ROOT).size());
      assertEquals("/", fs.quotas().list().getFirst().path());
      assertEquals(1, fs.admin().protection().pins().size());
      long volume = fs.resolve("/.volumes/busy").attr().inode();
      assertTrue(fs.leaseHolder(volume).isPresent());

      long before = leaseEpoch(fs, volume);
      cluster.down();
      cluster.up();
      InProcessCluster.await("the volume's next writer", () -> leaseEpoch(fs, volume) > before);
    }
  }

  private static long leaseEpoch(AshlarFileSystem fs, long volume) throws AshlarException {
    return new Catalog(fs, RealWorld.INSTANCE).row(volume).orElseThrow().use().lease().epoch();
  }
}
