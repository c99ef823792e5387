package dev.ashlar.chunkserver.store.directory;

import dev.ashlar.chunkserver.store.index.OrderedStore;
import dev.ashlar.chunkserver.store.io.DiskIo;
import dev.ashlar.chunkserver.store.io.Mount;
import dev.ashlar.chunkserver.store.io.RealDiskIo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The persistent storage of one disk: its identity, its log and its index. Only one store at a time
 * may hold it. The simulation provides its own implementation.
 */
public interface DiskHome extends AutoCloseable {
  /**
   * Opens a directory of the real file system, and formats it if it is missing or empty.
   *
   * @throws IOException with a message for the operator if it is in use, not an Ashlar disk, of an
   *     unknown format or unreadable
   */
  static DiskHome of(Path directory) throws IOException {
    return of(directory, false);
  }

  /** The same for a disk of the given device class. */
  static DiskHome of(Path directory, boolean ssd) throws IOException {
    return DiskDirectory.open(directory, ssd, RealDiskIo::new);
  }

  /** Opens a disk without writing to it. */
  static DiskHome readOnly(Path directory, boolean ssd) throws IOException {
    return DiskDirectory.openReadOnly(directory, ssd, RealDiskIo::new);
  }

  /** Whether a directory holds a disk. */
  static boolean exists(Path directory) {
    return Files.exists(directory.resolve(DiskDirectory.IDENTITY));
  }

  /** The path for messages and for auxiliary files such as the scrub progress. */
  Path path();

  long disk();

  /**
   * Whether the disk must not be changed. The store then calls no method that writes, but for
   * {@link #testWriting}. An index that is reset must be replaced by an empty one elsewhere, and
   * one that is kept must be {@linkplain OrderedStore#isReadOnly read-only}.
   */
  default boolean isReadOnly() {
    return false;
  }

  /** Fails unless the disk can write and sync, or is merely full. Changes no data. */
  default void testWriting() throws IOException {}

  /** The cluster that the disk is bound to, 0 if none. */
  long cluster();

  /**
   * Durably binds the disk to a cluster. Idempotent; fails if the disk belongs to another cluster.
   */
  void adopt(long cluster) throws IOException;

  /**
   * @throws IOException if the path no longer holds this disk
   */
  void check() throws IOException;

  /**
   * Removes an index that cannot be trusted.
   *
   * @return whether the index that is there may be used
   */
  boolean prepareIndex() throws IOException;

  /**
   * Whether the machine may have crashed while the index was open. The index is then used only if
   * its digest matches: releases before 0.4.0 changed it without syncing.
   */
  default boolean indexMayBeTorn() throws IOException {
    return true;
  }

  /** Removes the index; the next one can be trusted. */
  void resetIndex() throws IOException;

  /**
   * Records a clean close, which lets the next start keep the cached pages of the index. Doing
   * nothing is safe.
   */
  default void markIndexClean() throws IOException {}

  /** Makes the next start verify the whole index before it uses it. */
  void suspectIndex() throws IOException;

  /**
   * The last stored stamp of the masters' metadata history, which reveals a rollback; empty if
   * there is none or it is damaged.
   */
  byte[] readStamp() throws IOException;

  /** Replaces the stamp, durably and atomically. */
  void writeStamp(byte[] stamp) throws IOException;

  /** The file system that the disk is on; its pool is unique across machines. */
  default Mount mount() throws IOException {
    return Mount.UNKNOWN;
  }

  ArchiveFolder archive();

  OrderedStore openIndex() throws IOException;

  DiskIo openLog() throws IOException;

  @Override
  void close() throws IOException;
}
