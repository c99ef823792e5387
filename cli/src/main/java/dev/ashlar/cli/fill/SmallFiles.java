package dev.ashlar.cli.fill;

import dev.ashlar.protocol.AshlarException;

/** Small files that were written concurrently, and so share packs. Every third is deleted again. */
record SmallFiles(SeededFiles files) {
  static final String DIRECTORY = UsedData.ROOT + "/small";
  private static final int COUNT = 96;
  private static final int MAX_BYTES = 8 << 10;

  void create() throws AshlarException {
    long directory = files.fs().mkdirs(DIRECTORY, 0755).inode();
    files.forEach(0, COUNT, i -> files.put(path(i), content(i)));
    files.forEach(0, COUNT / 3, i -> files.fs().unlink(directory, String.valueOf(3 * i)));
  }

  void verify() throws AshlarException {
    files.forEach(
        0,
        COUNT,
        i -> {
          if (i % 3 != 0) {
            files.verify(path(i), content(i));
          }
        });
  }

  private static String path(int index) {
    return DIRECTORY + "/" + index;
  }

  private byte[] content(int index) {
    return files.content(path(index), files.random(path(index)).nextInt(1, MAX_BYTES));
  }
}
