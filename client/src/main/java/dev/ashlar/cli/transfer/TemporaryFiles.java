package dev.ashlar.cli.transfer;

import dev.ashlar.cli.internal.process.ExitHook;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Tracks partially written local files, and deletes them in a shutdown hook. They survive a
 * SIGKILL, but never under a final name. Thread-safe.
 */
final class TemporaryFiles implements AutoCloseable {
  private final Set<Path> unfinished = ConcurrentHashMap.newKeySet();
  private final ExitHook stopHook = ExitHook.add("remove-unfinished", this::removeAll);

  /** Registers and returns an unused name in the target's directory. */
  Path beside(Path target) throws IOException {
    Path file =
        PathTooLongException.check(target.resolveSibling(".ashlar-" + UUID.randomUUID() + ".part"));
    unfinished.add(file);
    return file;
  }

  /** Stops tracking a file that has been renamed to its final name. */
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
