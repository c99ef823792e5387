package dev.ashlar.chunkserver.migration;

import dev.ashlar.protocol.internal.storage.ChecksummedFile;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the small files that a disk kept for a recovery of the metadata before it had an archive.
 */
public final class OldRecoveryFiles {
  private static final Logger LOG = LoggerFactory.getLogger(OldRecoveryFiles.class);

  private OldRecoveryFiles() {}

  /** Returns null if the file is missing or damaged. */
  public static <T extends Record> @Nullable T read(Path file, Class<T> type) {
    try {
      return new ChecksummedFile<>(file, type).read();
    } catch (NoSuchFileException e) {
      LOG.debug("{} does not exist", file);
    } catch (IOException e) {
      LOG.warn("Ignoring {}: {}", file, e.toString());
    }
    return null;
  }
}
