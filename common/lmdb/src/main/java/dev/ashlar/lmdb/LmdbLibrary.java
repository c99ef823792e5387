package dev.ashlar.lmdb;

import dev.ashlar.linux.LocalFiles;
import dev.ashlar.protocol.EnvironmentException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Makes lmdbjava unpack its native library into a temporary directory that is deleted right after
 * loading. By default lmdbjava deletes the file at JVM exit, so every killed process would leak 360
 * KB of temporary files. On Linux, mapped code stays usable after its file is deleted.
 */
public final class LmdbLibrary {

  private static final String EXTRACT_TO = "lmdbjava.extract.dir";

  /** The directory into which JNR, through which lmdbjava calls LMDB, unpacks its native part. */
  private static final String EXTRACT_JNR_TO = "jffi.extract.dir";

  private static boolean loaded;

  /** The first failure, kept because a class that failed to initialize hides the reason later. */
  private static @Nullable String failure;

  private LmdbLibrary() {}

  /**
   * Call before any use of lmdbjava. Idempotent and thread-safe.
   *
   * @throws EnvironmentException if the library cannot be unpacked or mapped
   */
  public static synchronized void load() throws IOException {
    if (loaded) {
      return;
    }
    if (failure != null) {
      throw unusable(failure, null);
    }
    Path parent = Path.of(System.getProperty(EXTRACT_TO, System.getProperty("java.io.tmpdir")));
    Path directory;
    try {
      directory = Files.createTempDirectory(parent, "ashlar-lmdb-");
    } catch (IOException e) {
      throw unusable(describe(parent, e), e);
    }
    System.setProperty(EXTRACT_TO, directory.toString());
    System.getProperties().putIfAbsent(EXTRACT_JNR_TO, directory.toString());
    try {
      // Without generated stubs the library is opened only by the first call.
      Class.forName("org.lmdbjava.Meta").getMethod("version").invoke(null);
      loaded = true;
    } catch (ReflectiveOperationException | LinkageError e) {
      failure = describe(parent, e);
      throw unusable(failure, e);
    } finally {
      LocalFiles.delete(directory);
    }
  }

  private static String describe(Path parent, Throwable error) {
    Throwable root = error;
    while (root.getCause() != null) {
      root = root.getCause();
    }
    return "Cannot load the LMDB library from "
        + parent
        + " ("
        + root.toString().lines().findFirst().orElse("")
        + ")";
  }

  private static EnvironmentException unusable(String problem, @Nullable Throwable error) {
    return new EnvironmentException(
        problem,
        "set ASHLAR_JAVA_OPTS=-D"
            + EXTRACT_TO
            + "=DIR to a writable directory that is not mounted noexec",
        error);
  }
}
