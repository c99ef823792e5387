package dev.ashlar.chunkserver.store.engine;

import java.util.NavigableMap;

/** One operation on a recorded disk. Files are numbered, because a name may be reused. */
sealed interface CrashOp {
  /** A change of the segment directory. Durable after {@link SyncNames}. */
  sealed interface Naming extends CrashOp {
    String name();

    int file();
  }

  /** A change of a file's content. Durable after a {@link Sync} of that file. */
  sealed interface Filling extends CrashOp {
    int file();
  }

  /** An empty file was created. */
  record Create(String name, int file) implements Naming {}

  /** A file was removed. */
  record Delete(String name, int file) implements Naming {}

  /** Bytes were written; a punched range is written with zeros. */
  record Write(int file, long position, byte[] data) implements Filling {
    private static final int SECTOR = 512;

    /** The number of sectors that it touches. Each sector is written atomically. */
    int sectors() {
      return data.length == 0
          ? 0
          : (int) ((position + data.length - 1) / SECTOR - position / SECTOR) + 1;
    }

    /** Where in {@link #data} the n-th sector begins; the end of the last one for n = sectors. */
    int sectorStart(int n) {
      long at = (position / SECTOR + n) * SECTOR - position;
      return Math.clamp(at, 0, data.length);
    }
  }

  /** A file was truncated. */
  record Truncate(int file, long size) implements Filling {}

  /** A file's content was synced. */
  record Sync(int file) implements CrashOp {}

  /** The directory was synced. */
  record SyncNames() implements CrashOp {}

  /** An index transaction. It survives a kill, but not a power cut. */
  record Commit(NavigableMap<byte[], byte[]> index) implements CrashOp {}
}
