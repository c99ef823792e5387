package dev.ashlar.linux;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/**
 * Replaces files so that a crash leaves the old or the new content. Each method returns once the
 * content and the name are durable.
 */
public final class AtomicFile {
  private AtomicFile() {}

  /** Writes through FILE.new, so a file may have only one writer at a time. */
  public static void replace(Path file, byte[] content) throws IOException {
    Path fresh = file.resolveSibling(file.getFileName() + ".new");
    try (FileChannel channel = FileChannel.open(fresh, CREATE, WRITE, TRUNCATE_EXISTING)) {
      for (ByteBuffer bytes = ByteBuffer.wrap(content); bytes.hasRemaining(); ) {
        channel.write(bytes);
      }
      channel.force(true);
    }
    rename(fresh, file);
  }

  /** Syncs a finished file or directory, and renames it within its file system. */
  public static void install(Path fresh, Path file) throws IOException {
    LocalFiles.sync(fresh);
    rename(fresh, file);
  }

  /** Renames a file or a directory whose content is durable already, and syncs the new parent. */
  public static void rename(Path fresh, Path file) throws IOException {
    Files.move(fresh, file, StandardCopyOption.ATOMIC_MOVE);
    LocalFiles.syncParent(file);
  }
}
