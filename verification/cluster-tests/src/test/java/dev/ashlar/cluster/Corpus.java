package dev.ashlar.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;

/**
 * A seeded tree of files with boundary sizes, which can be compared with a copy that was read back.
 */
final class Corpus {
  private static final int[] SIZES = {
    0,
    1,
    4095,
    16 << 10,
    (16 << 10) + 1,
    64 << 10,
    (64 << 10) - 1,
    192 << 10,
    (192 << 10) + 7,
    1 << 20,
    3_000_000
  };

  private final Path root;

  private Corpus(Path root) {
    this.root = root;
  }

  /**
   * Creates the tree.
   *
   * @param bigBytes the size of an additional file named "big", which should span several chunks
   */
  static Corpus make(Path root, Random random, int files, int bigBytes) throws IOException {
    for (int i = 0; i < files; i++) {
      Path dir = root.resolve("dir-" + i % 5);
      Files.createDirectories(dir);
      write(
          dir.resolve("file " + i), random, i < SIZES.length ? SIZES[i] : random.nextInt(200_000));
    }
    write(root.resolve("big"), random, bigBytes);
    return new Corpus(root);
  }

  private static void write(Path file, Random random, int size) throws IOException {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    Files.write(file, bytes);
  }

  Path root() {
    return root;
  }

  /** Asserts that {@code other} has exactly the same files, with the same content. */
  void mustEqual(Path other) throws IOException {
    List<Path> expected = files(root);
    List<Path> actual = files(other);
    if (!expected.equals(actual)) {
      throw new AssertionError(
          "Different names: "
              + expected.size()
              + " written, "
              + actual.size()
              + " read: "
              + expected
              + " / "
              + actual);
    }
    for (Path file : expected) {
      long at = Files.mismatch(root.resolve(file), other.resolve(file));
      if (at >= 0) {
        throw new AssertionError(
            file
                + " differs from byte "
                + at
                + " (sizes "
                + Files.size(root.resolve(file))
                + ", "
                + Files.size(other.resolve(file))
                + ")");
      }
    }
  }

  private static List<Path> files(Path root) throws IOException {
    try (Stream<Path> walk = Files.walk(root)) {
      return walk.filter(Files::isRegularFile).map(root::relativize).sorted().toList();
    }
  }
}
