package dev.ashlar.cli.fill;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.SplittableRandom;

/**
 * A volume that was filled, and then had several rounds of random overwrites. A snapshot follows
 * each round, and only the newest snapshots are kept.
 */
record AgedVolume(SeededFiles files, String name, int size) {
  private static final int BLOCK_BYTES = 4096;
  private static final int ROUNDS = 5;
  private static final int KEPT_SNAPSHOTS = 3;

  /** A round overwrites one in this many blocks. */
  private static final int OVERWRITTEN_ONE_IN = 16;

  private static final long MEMORY_BYTES = 16 << 20;
  private static final Duration IO_TIMEOUT = Duration.ofSeconds(60);

  private interface Writes {
    void write(long offset, ByteBuffer data) throws AshlarException;
  }

  void create() throws IOException {
    VolumeService volumes = volumes();
    volumes.create(volume(), size, "");
    try (AttachedVolume device = volumes.attach(volume(), () -> MEMORY_BYTES)) {
      device.write(0, ByteBuffer.wrap(files.content(name, size)));
      for (int round = 1; round <= ROUNDS; round++) {
        overwrite(round, device::write);
        device.flush();
        volumes.snapshot(snapshot(round));
        if (round > KEPT_SNAPSHOTS) {
          volumes.remove(snapshot(round - KEPT_SNAPSHOTS));
        }
      }
    }
  }

  void verify() throws AshlarException {
    byte[] image = files.content(name, size);
    for (int round = 1; round <= ROUNDS; round++) {
      overwrite(round, (offset, data) -> data.get(image, (int) offset, data.remaining()));
      if (round > ROUNDS - KEPT_SNAPSHOTS) {
        verify(snapshot(round), image);
      }
    }
    verify(volume(), image);
  }

  private void verify(VolumeRef source, byte[] expected) throws AshlarException {
    try (AttachedVolume device = volumes().attachReadOnly(source, () -> MEMORY_BYTES)) {
      ByteBuffer actual = ByteBuffer.allocate(size);
      device.read(0, actual);
      SeededFiles.compare("Volume " + source, expected, actual.array());
    }
  }

  void remove() throws AshlarException {
    volumes().removeWithSnapshots(volume());
  }

  private void overwrite(int round, Writes target) throws AshlarException {
    SplittableRandom random = files.random(snapshot(round).toString());
    int blocks = size / BLOCK_BYTES;
    for (int i = 0; i < blocks / OVERWRITTEN_ONE_IN; i++) {
      byte[] block = new byte[BLOCK_BYTES];
      random.nextBytes(block);
      target.write((long) random.nextInt(blocks) * BLOCK_BYTES, ByteBuffer.wrap(block));
    }
  }

  private VolumeRef volume() {
    return new VolumeRef(name, "");
  }

  private VolumeRef snapshot(int round) {
    return new VolumeRef(name, "round-" + round);
  }

  private VolumeService volumes() {
    return new VolumeService(files.fs(), files.world(), "ashlar fill", IO_TIMEOUT);
  }
}
