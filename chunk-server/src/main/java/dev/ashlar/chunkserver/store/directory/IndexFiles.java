package dev.ashlar.chunkserver.store.directory;

import dev.ashlar.chunkserver.store.index.IndexCheck;
import dev.ashlar.chunkserver.store.index.LargeIndexStore;
import dev.ashlar.chunkserver.store.index.LmdbStore;
import dev.ashlar.chunkserver.store.index.OrderedStore;
import dev.ashlar.chunkserver.store.io.LinuxFiles;
import dev.ashlar.linux.BootId;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The folder of a disk's index. Beside the LMDB files it has a marker, which says how far they can
 * be trusted: the boot id of their writer, "synced" or "suspect".
 */
final class IndexFiles {
  private static final String BOOT = "boot";
  private static final String SYNCED = "synced";
  private static final String SUSPECT = "suspect";
  private static final String DATA = "data.mdb";
  private static final String LOCK_MDB = "lock.mdb";
  private static final long KEEP_FREE_BYTES = 4L << 30;

  private static final Logger LOGGER = LoggerFactory.getLogger(IndexFiles.class);

  private final Path folder;
  private final long disk;
  private final boolean readOnly;

  /** Whether this disk is read-only and its own index is unusable. */
  private boolean temporaryIndex;

  IndexFiles(Path folder, long disk, boolean readOnly) {
    this.folder = folder;
    this.disk = disk;
    this.readOnly = readOnly;
  }

  OrderedStore open() throws IOException {
    if (temporaryIndex) { // it may be larger than the memory
      String temporary = System.getProperty("java.io.tmpdir");
      Path place = Path.of(System.getenv().getOrDefault("STATE_DIRECTORY", temporary));
      return LmdbStore.temporary(
          place, Math.min(KEEP_FREE_BYTES, Files.getFileStore(place).getTotalSpace() / 10));
    }
    Path data = folder.resolve(DATA);
    OrderedStore store =
        LargeIndexStore.isLarge(data)
            ? LargeIndexStore.open(data, !readOnly)
            : LmdbStore.open(data, !readOnly);
    if (readOnly) {
      return store;
    }
    try {
      LocalFiles.sync(folder); // a checkpoint is durable only if its file name is
      return store;
    } catch (IOException e) {
      store.close();
      throw LinuxFiles.cannotOpen(folder, e);
    }
  }

  /**
   * Returns false for an index that is missing, marked for rebuilding, or damaged. A large one is
   * verified here only if it is suspect, or if it could not be marked later.
   */
  boolean prepare() throws IOException {
    Path data = folder.resolve(DATA);
    if (Files.isRegularFile(folder.resolve(BOOT)) && Files.exists(data)) {
      String marker = readBootMarker();
      if (!SYNCED.equals(marker)) {
        dropCachedPages(data);
      }
      boolean strict = readOnly || SUSPECT.equals(marker);
      String fault =
          strict || !LargeIndexStore.isLarge(data) ? IndexCheck.fault(data, strict) : null;
      if (fault == null) {
        if (!readOnly && (strict || SYNCED.equals(marker))) {
          // Must be durable before any change to the index.
          writeBootMarker(Objects.requireNonNullElse(boot(), ""));
        }
        return true;
      }
      LOGGER.warn("Disk {}: rebuilding the index from the log: {}", DiskName.id(disk), fault);
    }
    return false;
  }

  /** After a kill or a failed sync, the page cache may hold a commit that the device lacks. */
  private void dropCachedPages(Path data) throws IOException {
    try {
      LocalFiles.sync(data); // dirty pages cannot be evicted
    } catch (IOException e) {
      if (!readOnly) {
        throw LinuxFiles.cannotOpen(data, e);
      }
    }
    LinuxFiles.evictFromCache(data, 0, 0);
  }

  /** Deletes the index and records the current boot id for the next one. */
  void reset() throws IOException {
    if (readOnly) {
      temporaryIndex = true;
      return;
    }
    LocalFiles.delete(folder.resolve(BOOT));
    LocalFiles.delete(folder.resolve(DATA));
    LocalFiles.delete(folder.resolve(LOCK_MDB));
    Files.createDirectories(folder);
    String boot = boot();
    writeBootMarker(boot == null ? "" : boot);
  }

  boolean mayBeTorn() throws IOException {
    String boot = boot();
    return boot == null || !boot.equals(readBootMarker());
  }

  void markClean() throws IOException {
    writeBootMarker(SYNCED);
  }

  /**
   * Durably records the boot id under which the index is written, or that it was closed cleanly.
   */
  private void writeBootMarker(String marker) throws IOException {
    try (FileChannel file =
        FileChannel.open(
            folder.resolve(BOOT),
            StandardOpenOption.CREATE,
            StandardOpenOption.WRITE,
            StandardOpenOption.TRUNCATE_EXISTING)) {
      file.write(ByteBuffer.wrap(marker.getBytes(StandardCharsets.UTF_8)));
      file.force(true);
    }
  }

  void suspect() throws IOException {
    if (Files.exists(folder.resolve(BOOT))) {
      writeBootMarker(SUSPECT);
    }
  }

  /** The boot marker of the index, or null if it cannot be read. */
  private @Nullable String readBootMarker() throws AshlarException {
    try {
      return Files.readString(folder.resolve(BOOT), StandardCharsets.UTF_8);
    } catch (IOException e) {
      if (LinuxFiles.cannotOpen(folder.resolve(BOOT), e) instanceof AshlarException limit) {
        throw limit;
      }
      return null;
    }
  }

  private static @Nullable String boot() throws IOException {
    return BootId.isAvailable() ? BootId.readLine() : null;
  }
}
