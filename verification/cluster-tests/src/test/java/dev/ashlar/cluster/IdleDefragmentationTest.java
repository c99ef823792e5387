package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Idle volumes are defragmented although nobody has read them, and any writer has priority. */
@Tag("extended")
class IdleDefragmentationTest {
  private static final long MEMORY = 32 << 20;
  private static final int SIZE = 8 << 20;

  private static LocalCluster cluster;
  private static AshlarFileSystem fs;

  private final byte[] model = new byte[SIZE];
  private final VolumeHost gateway = new VolumeHost(volumes(), MEMORY, true);

  private record FragmentedVolume(VolumeRef name, long inode, long logBytes) {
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

  private static VolumeService volumes() {
    return new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofMinutes(1));
  }

  private FragmentedVolume createFragmented(String volumeName) throws IOException {
    VolumeRef name = VolumeRef.parse(volumeName);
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
  void detachedAndAttachedVolumesAreRewrittenUnlessAnotherFileSharesThem() throws IOException {

    FragmentedVolume copied = createFragmented("copied");
    var _ = fs.cloneFile(copied.inode, Attr.ROOT, "copy", StageOptions.DEFAULT);
    FragmentedVolume interrupted = createFragmented("interrupted");
    FragmentedVolume detached = createFragmented("detached");
    FragmentedVolume attached = createFragmented("attached");
    try (AttachedVolume idle = volumes().attach(attached.name, () -> MEMORY)) {
      awaitStart(interrupted);
      try (VolumeConnection writer =
          gateway.connect(interrupted.name, false, VolumeClients.named("writer"))) {
        writer.beforeChange();
        writer.device().write(0, ByteBuffer.wrap(model, 0, 4096));
        assertHoldsModel(writer.device());
        assertFalse(writer.revoked().isDone());
      }
      awaitRewritten(attached);
      assertHoldsModel(idle);
    }
    awaitRewritten(detached);
    try (VolumeConnection reader =
        gateway.connect(detached.name, true, VolumeClients.named("reader"))) {
      assertHoldsModel(reader.device());
    }

    assertEquals(0, copied.growth());
    Await.until(
        "the job reports its work",
        VolumeRig.LIMIT,
        () ->
            fs.admin().jobs().stream()
                .flatMap(job -> job.progress().stream())
                .anyMatch(
                    count -> count.name().equals("bytes_defragmented") && count.value() >= SIZE));
  }
}
