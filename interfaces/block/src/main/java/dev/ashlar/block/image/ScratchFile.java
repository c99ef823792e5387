package dev.ashlar.block.image;

import dev.ashlar.linux.ProcFs;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * A temporary file. On Linux it has no name, so it disappears even if this process is killed.
 *
 * @param path opens the file again, in this process
 */
public record ScratchFile(FileChannel channel, Path path) implements AutoCloseable {
  private static final Path DESCRIPTORS = Path.of("/proc/self/fd");

  public static ScratchFile create(Path directory) throws IOException {
    Path name = Files.createTempFile(directory, "ashlar-import-", "").toRealPath();
    FileChannel channel = FileChannel.open(name, StandardOpenOption.WRITE);
    for (Path descriptor : ProcFs.paths(DESCRIPTORS)) {
      if (ProcFs.linkTarget(descriptor).equals(name.toString())) {
        Files.delete(name);
        return new ScratchFile(channel, descriptor);
      }
    }
    return new ScratchFile(channel, name);
  }

  @Override
  public void close() throws IOException {
    channel.close();
    if (!path.startsWith(DESCRIPTORS)) {
      Files.deleteIfExists(path);
    }
  }
}
