package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.AttachedVolume;
import dev.ashlar.volume.VolumeConnection;
import dev.ashlar.volume.VolumeHost;
import dev.ashlar.volume.VolumeName;
import dev.ashlar.volume.Volumes;
import dev.ashlar.volume.engine.BlockDevice;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A gateway defragments volumes that its clients have only read, and yields to any writer. */
@Tag("extended")
class IdleDefragmentationTest {
  private static final long MEMORY = 32 << 20;
  private static final int SIZE = 24 << 20;

  private static LocalCluster cluster;
  private static AshlarFileSystem fs;

  private final byte[] model = new byte[SIZE];
  private final VolumeHost gateway = new VolumeHost(volumes(), MEMORY, true);

  private record FragmentedVolume(VolumeName name, long inode, long logBytes) {
    long growth() throws AshlarException {
      return fs.getattr(inode).size() - logBytes;
    }
  }

  @BeforeAll
  static void startCluster() throws IOException {
    cluster = LocalCluster.embedded(3, "rs-2-1");
    fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()));
  }

  @AfterAll
  static void stopCluster() throws IOException {
    if (cluster != null) {
      fs.close();
      cluster.close();
    }
  }

  @AfterEach
  void stopGateway() {
    gateway.stopBackgroundWork();
  }

  private static Volumes volumes() {
    return new Volumes(fs, RealWorld.INSTANCE, "test", Duration.ofMinutes(1));
  }

  private FragmentedVolume createFragmented(String volumeName) throws IOException {
    VolumeName name = VolumeName.parse(volumeName);
    new SplittableRandom(1).nextBytes(model);
    volumes().create(name, SIZE, "");
    try (AttachedVolume volume = volumes().attach(name, () -> MEMORY)) {
      volume.write(0, ByteBuffer.wrap(model));
      for (int at = 0; at < SIZE; at += 64 << 10) { // too little garbage for any cleaner
        volume.write(at, ByteBuffer.wrap(model, at, 4096));
      }
    }
    long inode = fs.resolve("/.volumes/" + volumeName).attr().inode();
    return new FragmentedVolume(name, inode, fs.getattr(inode).size());
  }

  private void scan(FragmentedVolume volume, boolean readOnly) throws AshlarException {
    try (VolumeConnection reader = gateway.connect(volume.name, readOnly, "reader")) {
      assertHoldsModel(reader.device());
    }
  }

  private void assertHoldsModel(BlockDevice device) throws AshlarException {
    byte[] read = new byte[SIZE];
    device.read(0, ByteBuffer.wrap(read));
    assertArrayEquals(model, read);
  }

  private static void awaitStart(FragmentedVolume volume) {
    Await.until(
        "defragmentation begins",
        VolumeRig.LIMIT,
        () -> fs.leaseHolder(volume.inode).isPresent() || volume.growth() > 0);
  }

  private static void awaitRewritten(FragmentedVolume volume) {
    Await.until("the volume is rewritten", VolumeRig.LIMIT, () -> volume.growth() > SIZE);
  }

  @Test
  void writerOnAnyGatewayInterruptsDefragmentation() throws IOException {
    for (VolumeHost host : List.of(gateway, new VolumeHost(volumes(), MEMORY, true))) {
      FragmentedVolume volume =
          createFragmented(host.equals(gateway) ? "same-gateway" : "other-gateway");
      scan(volume, false);
      awaitStart(volume);
      try (VolumeConnection writer = host.connect(volume.name, false, "writer")) {
        writer.beforeChange();
        for (int at = 0; at < SIZE; at += 1 << 20) {
          writer.device().write(at, ByteBuffer.wrap(new byte[] {++model[at]}));
        }
        assertHoldsModel(writer.device());
        assertFalse(writer.revoked().isDone());
      }
    }
  }

  @Test
  void stoppingReleasesTheLease() throws IOException {
    FragmentedVolume volume = createFragmented("stopped");
    scan(volume, false);
    awaitStart(volume);
    gateway.stopBackgroundWork();
    // The background cleaner may hold the lease briefly. A lease that the gateway leaked would
    // never expire.
    Await.until("the lease is free", VolumeRig.LIMIT, () -> fs.leaseHolder(volume.inode).isEmpty());
    scan(volume, false);
  }

  /**
   * Volumes are defragmented in the order of their reads, so once the last is done, the others were
   * considered.
   */
  @Test
  void onlyAVolumeThatMayBeWrittenAndHasNoWriterIsRewritten() throws IOException {
    FragmentedVolume readOnly = createFragmented("read-only");
    FragmentedVolume removed = createFragmented("removed");
    FragmentedVolume attached = createFragmented("attached");
    FragmentedVolume idle = createFragmented("idle");
    try (AttachedVolume writer = volumes().attach(attached.name, () -> MEMORY)) {
      scan(readOnly, true);
      scan(removed, false);
      volumes().remove(removed.name);
      scan(attached, false);
      scan(idle, false);
      awaitRewritten(idle);

      assertEquals(0, readOnly.growth());
      assertEquals(0, attached.growth());
      assertNull(volumes().info(idle.name).servedBy());
      scan(idle, false);
      writer.write(0, ByteBuffer.wrap(new byte[] {++model[0]}));
      writer.flush();
      assertHoldsModel(writer);
    }
  }
}
