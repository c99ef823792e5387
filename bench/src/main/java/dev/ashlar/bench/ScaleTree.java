package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileBatch;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.jspecify.annotations.NullMarked;

/**
 * The numbered 100-byte files of {@link ScaleCase}. Each directory has 1,000 files in chunks that
 * the compactor leaves alone: some files have a chunk each, and the rest share one pack.
 */
@NullMarked
final class ScaleTree {
  private static final int FILE_BYTES = 100;
  private static final int PER_DIRECTORY = 1000;
  private static final int LOADERS = 96;

  private final AshlarFileSystem fs;
  private final long root;
  private final int unpackedFiles;
  private long[] directories = {};
  private int files;

  /**
   * @param fs must not pack small files by itself
   * @param unpackedFiles how many files of each directory have a chunk of their own
   */
  ScaleTree(AshlarFileSystem fs, String path, int unpackedFiles) throws AshlarException {
    this.fs = fs;
    this.unpackedFiles = unpackedFiles;
    root = fs.mkdirs(path, 0755).inode();
  }

  int files() {
    return files;
  }

  void growTo(int target) throws IOException {
    int first = files / PER_DIRECTORY;
    directories = Arrays.copyOf(directories, Math.ceilDiv(target, PER_DIRECTORY));
    Parallel.run(LOADERS, directories.length - first, i -> fill(first + i, target));
    files = target;
  }

  private void fill(int directory, int target) throws IOException {
    if (directories[directory] == 0) {
      directories[directory] = fs.mkdir(root, directoryName(directory), 0755).inode();
    }
    int end = (int) Math.min(target, (directory + 1L) * PER_DIRECTORY);
    int file = Math.max(files, directory * PER_DIRECTORY);
    for (; file < end && file % PER_DIRECTORY < unpackedFiles; file++) {
      try (FileWriter writer = fs.stage(directories[directory], name(file), StageOptions.DEFAULT)) {
        writer.write(ByteBuffer.wrap(content(file)));
        writer.commit();
      }
    }
    if (file < end) {
      writeChunk(directories[directory], file, end);
    }
  }

  private void writeChunk(long directory, int first, int end) throws IOException {
    FileBatch batch = new FileBatch(fs, directory, 0644);
    for (int file = first; file < end; file++) {
      batch.add(name(file), content(file));
    }
    BasicCases.commit(batch);
  }

  /** The names of at most {@code count} directories, spread over the tree. */
  List<String> someDirectories(int count) {
    return IntStream.range(0, count)
        .mapToObj(i -> directoryName(i * directories.length / count))
        .distinct()
        .toList();
  }

  private static String directoryName(int directory) {
    return "dir-" + directory;
  }

  Attr lookup(int file) throws AshlarException {
    return fs.lookup(directories[file / PER_DIRECTORY], name(file));
  }

  /** Fails unless the file reads back as it was written. */
  void verify(int file) throws IOException {
    ByteBuffer read = ByteBuffer.allocate(FILE_BYTES + 1);
    FileHandle handle = fs.open(lookup(file).inode(), OpenMode.READ);
    try {
      fs.read(handle, 0, read);
    } finally {
      fs.release(handle);
    }
    if (!read.flip().equals(ByteBuffer.wrap(content(file)))) {
      throw new IOException(name(file) + " does not have the content that was written");
    }
  }

  /** All names have the same length, so that sizes are comparable. */
  private static String name(int file) {
    return "file" + HexFormat.of().toHexDigits(file);
  }

  private static byte[] content(int file) {
    byte[] bytes = new byte[FILE_BYTES];
    new SplittableRandom(file).nextBytes(bytes);
    return bytes;
  }
}
