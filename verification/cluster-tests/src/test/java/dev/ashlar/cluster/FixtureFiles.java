package dev.ashlar.cluster;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.Attr;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;

/**
 * Writes and verifies one file of every kind. The committed fixtures hold these files, so their
 * content must never change. The part for level 1 also runs on the jars of release 0.1.0.
 */
final class FixtureFiles {
  private static final String SMALL_CHUNKS = "rs-2-1-32k-1024k";
  private static final int LARGE = 4_300_003;
  private static final int PACKED_FILES = 12;

  private FixtureFiles() {}

  /** Arguments: the cluster's address, {@code write} or {@code verify}, and the feature level. */
  public static void main(String[] args) throws Exception {
    int level = Integer.parseInt(args[2]);
    try (AshlarFileSystem fs =
        AshlarFileSystem.connect(
            ClientConfig.of(args[0]).withPacking(ClientConfig.PACK_BYTES, 1))) {
      if (args[1].equals("write")) {
        write(fs, level);
      }
      verify(fs, level);
    }
  }

  static void write(AshlarFileSystem fs, int level) throws Exception {
    put(fs, "multi-chunk", bytes(1, LARGE), SMALL_CHUNKS);
    put(fs, "mirrored", bytes(2, 140_000), "mirror-2");
    put(fs, "empty", new byte[0], "");
    put(fs, "replaced", bytes(3, 150_000), "");
    put(fs, "appended", bytes(4, 140_000), "");
    long truncated = put(fs, "truncated", bytes(5, 2_200_000), SMALL_CHUNKS).inode();
    fs.admin()
        .administer(new AdminRequest.WriteSnapshot()); // the rest is only in the tail of the log

    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      for (Future<Attr> file :
          IntStream.range(0, PACKED_FILES)
              .mapToObj(i -> threads.submit(() -> put(fs, "packed-" + i, bytes(100 + i, 1000), "")))
              .toList()) {
        file.get();
      }
    }
    fs.unlink(Attr.ROOT, "packed-0");
    fs.truncate(inode(fs, "packed-1"), 10);
    append(fs, "packed-2", bytes(102, 3000));
    append(fs, "appended", bytes(4, 140_007));
    append(fs, "appended", bytes(4, 300_000));
    fs.truncate(truncated, 70_001);
    fs.truncate(truncated, LARGE);
    long replaced = put(fs, "replaced", bytes(6, 160_000), "").inode();
    long directory = fs.mkdirs("/a/b", 0750).inode();
    fs.link(replaced, directory, "hard");
    fs.symlink(directory, "soft", "../../mirrored");
    fs.setxattr(replaced, "user.note", bytes(7, 20), false, false);
    if (level > 1) {
      writeExtents(fs);
    }
  }

  /** Clones, an overwrite across a chunk boundary, and a punched hole. */
  static void writeExtents(AshlarFileSystem fs) throws IOException {
    fs.cloneFile(inode(fs, "packed-3"), Attr.ROOT, "clone", StageOptions.DEFAULT);
    Attr clone =
        fs.cloneFile(inode(fs, "multi-chunk"), Attr.ROOT, "overwritten", StageOptions.DEFAULT);
    FileHandle handle = fs.open(clone.inode(), OpenMode.WRITE);
    fs.write(handle, 2_097_000, ByteBuffer.wrap(bytes(8, 5000)));
    fs.punchHole(handle, 1000, 70_000);
    fs.release(handle);
  }

  static void verify(AshlarFileSystem fs, int level) throws IOException {
    expect(fs, "multi-chunk", bytes(1, LARGE));
    expect(fs, "a/b/soft", bytes(2, 140_000));
    expect(fs, "empty", new byte[0]);
    expect(fs, "appended", bytes(4, 300_000));
    expect(fs, "truncated", Arrays.copyOf(bytes(5, 70_001), LARGE));
    expect(fs, "replaced", bytes(6, 160_000));
    expect(fs, "a/b/hard", bytes(6, 160_000));
    assertSameBytes("user.note", bytes(7, 20), fs.getxattr(inode(fs, "replaced"), "user.note"));
    expect(fs, "packed-1", bytes(101, 10));
    expect(fs, "packed-2", bytes(102, 3000));
    for (int i = 3; i < PACKED_FILES; i++) {
      expect(fs, "packed-" + i, bytes(100 + i, 1000));
    }
    if (fs.stream(Attr.ROOT).anyMatch(e -> e.name().equals("packed-0"))) {
      throw new AssertionError("A deleted file is back");
    }
    if (level > 1) {
      byte[] overwritten = bytes(1, LARGE);
      System.arraycopy(bytes(8, 5000), 0, overwritten, 2_097_000, 5000);
      Arrays.fill(overwritten, 1000, 71_000, (byte) 0);
      expect(fs, "overwritten", overwritten);
      expect(fs, "clone", bytes(103, 1000));
    }
  }

  /**
   * Returns bytes that repeat with a prime period, so they compress well but a misplaced cell is
   * detected.
   */
  static byte[] bytes(int seed, int length) {
    byte[] period = new byte[131];
    new Random(seed).nextBytes(period);
    byte[] bytes = new byte[length];
    for (int i = 0; i < length; i++) {
      bytes[i] = period[i % period.length];
    }
    return bytes;
  }

  static Attr put(AshlarFileSystem fs, String name, byte[] content, String policy)
      throws IOException {
    try (FileWriter writer = fs.stage(Attr.ROOT, name, StageOptions.DEFAULT.withPolicy(policy))) {
      writer.write(ByteBuffer.wrap(content));
      return writer.commit();
    }
  }

  /** Appends the part of {@code whole} that the file lacks. */
  static void append(AshlarFileSystem fs, String name, byte[] whole) throws IOException {
    FileHandle handle = fs.open(inode(fs, name), OpenMode.APPEND);
    fs.append(handle, ByteBuffer.wrap(whole).position((int) handle.size()));
    fs.release(handle);
  }

  static void expect(AshlarFileSystem fs, String name, byte[] content) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (FileReader reader = fs.reader("/" + name)) {
      reader.transferTo(Channels.newChannel(out));
    }
    assertSameBytes(name, content, out.toByteArray());
  }

  static long inode(AshlarFileSystem fs, String name) throws AshlarException {
    return fs.lookup(Attr.ROOT, name).inode();
  }

  private static void assertSameBytes(String name, byte[] expected, byte[] actual) {
    int at = Arrays.mismatch(expected, actual);
    if (at >= 0) {
      throw new AssertionError(name + " differs at byte " + at);
    }
  }
}
