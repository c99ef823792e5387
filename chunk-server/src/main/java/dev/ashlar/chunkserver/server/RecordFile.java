package dev.ashlar.chunkserver.server;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.storage.ChecksummedFile;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A small file in which a disk keeps a record for metadata recovery, such as the locations of the
 * backups. Its methods block.
 */
final class RecordFile<T extends Record> {
  private static final Logger LOG = LoggerFactory.getLogger(RecordFile.class);

  private final ServedDisk disk;
  private final String name;
  private final Class<T> type;

  RecordFile(ServedDisk disk, String name, Class<T> type) {
    this.disk = disk;
    this.name = name;
    this.type = type;
  }

  private Path path() {
    return disk.path().resolve(name);
  }

  /** Returns null if there is none or it is damaged. */
  @Nullable T read() {
    try {
      return new ChecksummedFile<>(path(), type).read();
    } catch (NoSuchFileException e) {
      LOG.debug("{} does not exist", path());
    } catch (IOException e) {
      LOG.warn("Ignoring {}: {}", path(), e.toString());
    }
    return null;
  }

  /** Writes nothing if the file is up to date. */
  synchronized void write(long cluster, T value) throws AshlarException {
    if (cluster != disk.store().clusterId()) {
      throw new AshlarException(
          ErrorCode.INVALID, "Disk " + DiskName.id(disk.id()) + " belongs to another cluster");
    }
    T stored = read();
    try {
      if (stored == null || !Arrays.equals(RecordCodec.encode(stored), RecordCodec.encode(value))) {
        new ChecksummedFile<>(path(), type).write(value);
      }
    } catch (IOException e) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE, "Cannot write " + path() + ": " + e.getMessage(), e);
    }
  }
}
