package dev.ashlar.chunkserver.store.directory;

import dev.ashlar.chunkserver.store.io.Mount;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A missing or empty directory: a new disk, or the bare mount point of one that is not mounted.
 *
 * @param mountPoint of the file system that it is on, as {@link Mount#describe} gives it; empty if
 *     unknown
 * @param writable whether this process could format it
 */
public record BlankPath(String mountPoint, boolean writable) {
  /** Returns null if the path is not blank. Writes nothing. */
  public static @Nullable BlankPath inspect(Path path) throws IOException {
    return DiskDirectory.isBlank(path)
        ? new BlankPath(Mount.of(path).describe(), Files.isWritable(Mount.nearestExisting(path)))
        : null;
  }
}
