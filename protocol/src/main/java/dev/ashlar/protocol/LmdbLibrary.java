package dev.ashlar.protocol;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Has lmdbjava load its native library from a directory that is gone afterwards. Left alone it
 * deletes the file when the JVM ends, so that each process that is killed leaves 360 KB in the
 * system's directory for temporary files. Mapped code needs no name (Linux).
 */
public final class LmdbLibrary {

  private static final String EXTRACT_TO = "lmdbjava.extract.dir";

  private static boolean loaded;

  private LmdbLibrary() {}

  /** Call before anything of lmdbjava is used. Cheap when repeated; any thread. */
  public static synchronized void load() throws IOException {
    if (loaded) {
      return;
    }
    Path directory = Files.createTempDirectory("ashlar-lmdb-");
    System.setProperty(EXTRACT_TO, directory.toString());
    try {
      // Without generated stubs the library is opened only by the first call.
      Class.forName("org.lmdbjava.Meta").getMethod("version").invoke(null);
      loaded = true;
    } catch (ReflectiveOperationException e) {
      throw new IOException(
          "LMDB cannot be loaded: " + Objects.requireNonNullElse(e.getCause(), e), e);
    } finally {
      delete(directory);
    }
  }

  private static void delete(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : files.toList()) {
        Files.delete(file);
      }
    }
    Files.delete(directory);
  }
}
