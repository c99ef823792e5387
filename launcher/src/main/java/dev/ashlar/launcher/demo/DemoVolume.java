package dev.ashlar.launcher.demo;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Sizes;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;

/**
 * The demo's volume, and the content that it and its snapshot must have. Each step returns its
 * summary.
 */
final class DemoVolume implements AutoCloseable {
  private static final VolumeRef NAME = new VolumeRef("disk", "");
  private static final VolumeRef SNAPSHOT = new VolumeRef("disk", "before");
  private static final long SIZE = 1L << 40;
  private static final int USED_BYTES = 16 << 20;
  private static final int WRITE_BYTES = 4096;
  private static final int OVERWRITES = 1000;

  private final VolumeService volumes;
  private final AttachedVolume volume;
  private final Random random = new Random(1);
  private final byte[] original = new byte[USED_BYTES];
  private final byte[] current;

  DemoVolume(AshlarFileSystem fs) throws IOException {
    random.nextBytes(original);
    current = original.clone();
    volumes = new VolumeService(fs, RealWorld.INSTANCE, "ashlar demo", Duration.ofMinutes(1));
    volumes.create(NAME, SIZE, "");
    volume = volumes.attach(NAME, () -> VolumeConfig.DEFAULT_MEMORY_BYTES);
  }

  String snapshotAndOverwrite() throws IOException {
    volume.write(0, ByteBuffer.wrap(original));
    volume.flush();
    volumes.snapshot(SNAPSHOT);
    byte[] block = new byte[WRITE_BYTES];
    for (int i = 0; i < OVERWRITES; i++) {
      int offset = random.nextInt(USED_BYTES / WRITE_BYTES) * WRITE_BYTES;
      random.nextBytes(block);
      System.arraycopy(block, 0, current, offset, WRITE_BYTES);
      volume.write(offset, ByteBuffer.wrap(block));
    }
    volume.flush();
    return Sizes.human(volumes.info(NAME).usedBytes())
        + " used; "
        + OVERWRITES
        + " random 4 KiB writes after snapshot "
        + SNAPSHOT;
  }

  String verify() throws IOException {
    compare(NAME, volume, current);
    try (AttachedVolume snapshot =
        volumes.attachReadOnly(SNAPSHOT, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      compare(SNAPSHOT, snapshot, original);
    }
    return "the volume has every overwrite, the snapshot has the original bytes";
  }

  private static void compare(VolumeRef name, BlockDevice device, byte[] expected)
      throws IOException {
    byte[] actual = new byte[expected.length];
    device.read(0, ByteBuffer.wrap(actual));
    int mismatch = Arrays.mismatch(expected, actual);
    if (mismatch >= 0) {
      throw new FailedException(name + " differs from what was written at byte " + mismatch);
    }
  }

  @Override
  public void close() throws IOException {
    volume.close();
  }
}
