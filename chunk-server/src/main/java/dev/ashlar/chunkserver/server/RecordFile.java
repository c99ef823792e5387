package dev.ashlar.chunkserver.server;

import dev.ashlar.chunkserver.store.io.AtomicFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.BackupManifest;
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
 * The {@link BackupManifest} of one disk: the file {@code metadata.manifest}, which holds a CRC32C
 * (u32) and the record. Its methods block.
 */
@NullMarked
final class ManifestFile {
  private static final Logger LOG = LoggerFactory.getLogger(ManifestFile.class);

  private final ServedDisk disk;

  ManifestFile(ServedDisk disk) {
    this.disk = disk;
  }

  private Path path() {
    return disk.path().resolve("metadata.manifest");
  }

  /** Returns null if there is none or it is damaged. */
  @Nullable BackupManifest read() {
    try {
      ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(path()));
      if (bytes.remaining() > Integer.BYTES && bytes.getInt() == Checksums.crc(bytes)) {
        return RecordCodec.decode(BackupManifest.class, bytes);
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
  void write(BackupManifest manifest) throws AshlarException {
    if (manifest.cluster() != disk.store().clusterId()) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Disk " + DiskName.id(disk.id()) + " belongs to another cluster than the backup");
    }
    byte[] record = RecordCodec.encode(manifest);
    synchronized (this) {
      BackupManifest stored = read();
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

  /** Refuses a read that would need a token. */
  void requireListed(long chunk) throws AshlarException {
    BackupManifest manifest = read();
    if (manifest == null || !manifest.lists(chunk)) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND,
          "Chunk " + Long.toHexString(chunk) + " is not part of a backup on this disk");
    }
  }
}
