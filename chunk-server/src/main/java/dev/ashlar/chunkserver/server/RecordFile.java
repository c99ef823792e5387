package dev.ashlar.chunkserver.server;

import dev.ashlar.linux.AtomicFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.RecordCodec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A small file in which a disk keeps a record for metadata recovery, such as the locations of the
 * backups. It holds a CRC32C (u32), then the encoded record. Its methods block.
 */
@NullMarked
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
      ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(path()));
      if (bytes.remaining() > Integer.BYTES && bytes.getInt() == Checksums.crc(bytes)) {
        return RecordCodec.decode(type, bytes);
      }
      LOG.warn("Ignoring {}: checksum mismatch", path());
    } catch (NoSuchFileException e) {
      LOG.debug("{} does not exist", path());
    } catch (IOException e) {
      LOG.warn("Ignoring {}: {}", path(), e.toString());
    }
    return null;
  }

  /** Writes nothing if the file is up to date. */
  void write(long cluster, T value) throws AshlarException {
    if (cluster != disk.store().clusterId()) {
      throw new AshlarException(
          ErrorCode.INVALID, "Disk " + DiskName.id(disk.id()) + " belongs to another cluster");
    }
    byte[] record = RecordCodec.encode(value);
    synchronized (this) {
      T stored = read();
      try {
        if (stored == null || !Arrays.equals(RecordCodec.encode(stored), record)) {
          AtomicFile.replace(
              path(),
              ByteBuffer.allocate(Integer.BYTES + record.length)
                  .putInt(Checksums.crc(ByteBuffer.wrap(record)))
                  .put(record)
                  .array());
        }
      } catch (IOException e) {
        throw new AshlarException(
            ErrorCode.UNAVAILABLE, "Cannot write " + path() + ": " + e.getMessage(), e);
      }
    }
  }
}
