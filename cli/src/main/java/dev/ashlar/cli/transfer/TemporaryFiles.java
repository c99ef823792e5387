package dev.ashlar.cli.transfer;

import dev.ashlar.cli.process.ExitHook;
import dev.ashlar.cli.walk.PathTooLongException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/**
 * Tracks partially written local files, and deletes them in a shutdown hook. They survive a
 * SIGKILL, but never under a final name. Thread-safe.
 */
public final class TemporaryFiles implements AutoCloseable {
  private final Set<Path> unfinished = ConcurrentHashMap.newKeySet();
  private final ExitHook stopHook = ExitHook.add("remove-unfinished", this::removeAll);

  private static final Pattern NAME = Pattern.compile("\\.ashlar-[-0-9a-f]{36}\\.part");

  public static boolean isTemporary(String name) {
    return NAME.matcher(name).matches();
  }

  static String name(UUID id) {
    return ".ashlar-" + id + ".part";
  }

  static Path path(Path target, UUID id) throws IOException {
    return PathTooLongException.check(target.resolveSibling(name(id)));
  }

  /** Registers and returns an unused name in the target's directory. */
  Path beside(Path target) throws IOException {
    return track(path(target, UUID.randomUUID()));
  }

  Path track(Path file) {
    unfinished.add(file);
    return file;
  }

  /** Stops tracking a file that has got its final name, or is worth keeping. */
  void finished(Path file) {
    unfinished.remove(file);
  }

  /** Deletes a file unless it is finished. */
  void discard(Path file) {
    if (!unfinished.contains(file)) {
      return;
    }
    try {
      Files.deleteIfExists(file);
      unfinished.remove(file);
    } catch (IOException e) {
      return; // still tracked, so it is retried at exit
    }
  }

  private void removeAll() {
    unfinished.forEach(this::discard);
  }

  @Override
  public void close() {
    if (stopHook.cancel()) { // otherwise the hook removes them
      removeAll();
    }
  }
}
