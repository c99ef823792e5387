package dev.ashlar.chunkserver.store.engine;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.ashlar.linux.Programs;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;

/**
 * A block device with a volatile write cache, made of two loop devices. The upper one writes into
 * the page cache of the lower one, and only a flush or the kernel's write-back reaches the image.
 */
final class VolatileDevice implements AutoCloseable {
  private static final int SECTOR = 512;
  private static final byte[] ZEROS = new byte[64 << 10];

  private final Path image;
  private final String cache;
  private final String device;
  private long lostSectors;

  VolatileDevice(Path image) throws IOException {
    this.image = image;
    cache = Programs.output("losetup", "--find", "--show", "--direct-io=off", image.toString());
    try {
      device = Programs.output("losetup", "--find", "--show", "--direct-io=off", cache);
    } catch (IOException e) {
      Programs.output("losetup", "--detach", cache);
      throw e;
    }
  }

  String path() {
    return device;
  }

  /** The sectors that all power cuts together have lost. */
  long lostSectors() {
    return lostSectors;
  }

  /**
   * Writes the image that a power cut would leave now, if it lost one in so many unflushed sectors.
   */
  void cut(Path target, int oneIn, Random random) throws IOException {
    Path counters = Path.of("/sys/block", Path.of(device).getFileName().toString(), "stat");
    String before;
    do { // the file system has work of its own, and a cut takes no time
      before = Files.readString(counters);
      Files.deleteIfExists(target);
      mix(target, oneIn, random);
    } while (!before.equals(Files.readString(counters)));
  }

  private void mix(Path target, int oneIn, Random random) throws IOException {
    byte[] old = new byte[ZEROS.length];
    byte[] left = new byte[ZEROS.length];
    try (InputStream durable = Files.newInputStream(image);
        InputStream cached = Files.newInputStream(Path.of(cache));
        FileChannel out = FileChannel.open(target, CREATE_NEW, WRITE)) {
      out.write(ByteBuffer.allocate(1), Files.size(image) - 1);
      for (long at = 0; durable.readNBytes(old, 0, old.length) > 0; at += old.length) {
        cached.readNBytes(left, 0, left.length);
        for (int i = 0; i < left.length; i += SECTOR) {
          if (!Arrays.equals(old, i, i + SECTOR, left, i, i + SECTOR)
              && random.nextInt(oneIn) == 0) {
            System.arraycopy(old, i, left, i, SECTOR);
            lostSectors++;
          }
        }
        if (!Arrays.equals(left, ZEROS)) {
          out.write(ByteBuffer.wrap(left), at);
        }
      }
    }
  }

  @Override
  public void close() throws IOException {
    Programs.output("losetup", "--detach", device, cache);
  }
}
