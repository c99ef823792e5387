package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileBatch;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.SplittableRandom;
import org.jspecify.annotations.NullMarked;

/** The files of {@link SnapshotCase}: numbered, with 100 bytes each and 1,000 to a directory. */
@NullMarked
final class SnapshotTree {
  static final int FILE_BYTES = 100;
  private static final int PER_DIRECTORY = FileBatch.MAX_FILES;
  private static final int LOADERS = 8;

  /** A prime above any number of files, so its multiples visit each file before any repeats. */
  private static final long STRIDE = 2_654_435_761L;

  private final AshlarFileSystem fs;
  private final int files;
  private final long root;
  private final long[] directories;
  private long position;

  /** Creates the tree, with one commit for each directory's files. */
  SnapshotTree(AshlarFileSystem fs, String path, int files) throws IOException {
    this.fs = fs;
    this.files = files;
    root = fs.mkdirs(path, 0755).inode();
    directories = new long[Math.ceilDiv(files, PER_DIRECTORY)];
    Parallel.run(LOADERS, directories.length, this::fill);
  }

  private void fill(int directory) throws IOException {
    directories[directory] = fs.mkdir(root, "dir-" + directory, 0755).inode();
    FileBatch batch = new FileBatch(fs, directories[directory], 0644);
    int first = directory * PER_DIRECTORY;
    for (int i = 0; i < Math.min(PER_DIRECTORY, files - first); i++) {
      batch.add(name(first + i), randomContent());
    }
    BasicCases.commit(batch);
  }

  long root() {
    return root;
  }

  /** Returns files from all over the tree. A file repeats only after all others were returned. */
  int[] pick(int count) {
    int[] picked = new int[count];
    for (int i = 0; i < count; i++) {
      position = (position + STRIDE) % files;
      picked[i] = (int) position;
    }
    return picked;
  }

  void create(int file) throws IOException {
    try (FileWriter writer =
        fs.stage(directory(file), name(file), StageOptions.DEFAULT.withReplace(false))) {
      writer.write(ByteBuffer.wrap(randomContent()));
      writer.commit();
    }
  }

  /** Writes in place, so that the file keeps its inode. */
  void overwrite(int file) throws IOException {
    FileHandle handle = fs.open(stat(file).inode(), OpenMode.WRITE);
    try {
      fs.write(handle, 0, ByteBuffer.wrap(randomContent()));
      fs.fsync(handle);
    } finally {
      fs.release(handle);
    }
  }

  Attr stat(int file) throws IOException {
    return fs.lookup(directory(file), name(file));
  }

  void rename(int file, String oldSuffix, String newSuffix) throws IOException {
    fs.rename(
        directory(file),
        name(file) + oldSuffix,
        directory(file),
        name(file) + newSuffix,
        false,
        false);
  }

  void delete(int file) throws IOException {
    fs.unlink(directory(file), name(file));
  }

  private long directory(int file) {
    return directories[file / PER_DIRECTORY];
  }

  private static String name(int file) {
    return "file-" + file;
  }

  private static byte[] randomContent() {
    byte[] bytes = new byte[FILE_BYTES];
    new SplittableRandom().nextBytes(bytes);
    return bytes;
  }
}
