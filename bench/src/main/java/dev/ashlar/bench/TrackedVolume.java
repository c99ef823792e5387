package dev.ashlar.bench;

import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.SplittableRandom;
import org.jspecify.annotations.NullMarked;

/**
 * A volume for benchmarks that tags each block with the number of its last write, so that a later
 * read can verify the content. For one thread.
 */
@NullMarked
final class TrackedVolume implements AutoCloseable {
  static final int BLOCK_BYTES = 4096;

  private static final int REQUEST_BLOCKS = 256;
  private static final int WRITES_PER_FLUSH = 1024;

  private final AttachedVolume volume;
  private final int[] tags;
  private final SplittableRandom random = new SplittableRandom(1);

  /**
   * @param tags the number of the write that each block has; this object updates them
   */
  TrackedVolume(VolumeService volumes, VolumeRef name, int[] tags) throws IOException {
    volume = volumes.attach(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES);
    this.tags = tags;
  }

  /** Creates a volume, writes all of it in order, and attaches it. */
  static TrackedVolume filled(VolumeService volumes, VolumeRef name, int blocks, String policy)
      throws IOException {
    volumes.create(name, (long) blocks * BLOCK_BYTES, policy);
    TrackedVolume filled = new TrackedVolume(volumes, name, new int[blocks]);
    for (int block = 0; block < blocks; block += REQUEST_BLOCKS) {
      filled.write(block, Math.min(REQUEST_BLOCKS, blocks - block), 1);
    }
    filled.volume.flush();
    return filled;
  }

  /** A copy of the present numbers. */
  int[] tags() {
    return tags.clone();
  }

  /** Writes single blocks at random, and flushes them. Every volume gets the same sequence. */
  void overwrite(int writes, int tag) throws IOException {
    for (int i = 1; i <= writes; i++) {
      write(random.nextInt(tags.length), 1, tag);
      if (i % WRITES_PER_FLUSH == 0 || i == writes) {
        volume.flush();
      }
    }
  }

  private void write(int first, int count, int tag) throws IOException {
    ByteBuffer data = ByteBuffer.allocate(count * BLOCK_BYTES);
    for (int i = 0; i < count; i++) {
      data.putInt(i * BLOCK_BYTES, tag).putInt(i * BLOCK_BYTES + Integer.BYTES, first + i);
    }
    volume.write((long) first * BLOCK_BYTES, data);
    Arrays.fill(tags, first, first + count, tag);
  }

  /** Reads a volume or snapshot in order, and fails unless it has these numbers. */
  static void scan(VolumeService volumes, VolumeRef name, int[] tags) throws IOException {
    try (AttachedVolume volume =
        volumes.attachReadOnly(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      for (int first = 0; first < tags.length; first += REQUEST_BLOCKS) {
        int count = Math.min(REQUEST_BLOCKS, tags.length - first);
        ByteBuffer data = ByteBuffer.allocate(count * BLOCK_BYTES);
        volume.read((long) first * BLOCK_BYTES, data);
        for (int i = 0; i < count; i++) {
          if (data.getInt(i * BLOCK_BYTES) != tags[first + i]
              || data.getInt(i * BLOCK_BYTES + Integer.BYTES) != first + i) {
            throw new IOException(name + " has the wrong content in block " + (first + i));
          }
        }
      }
    }
  }

  @Override
  public void close() throws IOException {
    volume.close();
  }
}
