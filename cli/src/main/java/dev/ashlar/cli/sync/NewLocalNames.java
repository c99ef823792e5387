package dev.ashlar.cli.sync;

import dev.ashlar.cli.FailedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.text.Normalizer;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Creates local entries under names that a listing did not show. A file system may take two names
 * for the same, as exFAT does with "Makefile" and "makefile". Such names are created one after the
 * other, so that the second fails instead of replacing the first. Thread-safe.
 */
final class NewLocalNames {
  interface Creation {
    void run() throws IOException;
  }

  /** The creations in progress, by folded path. */
  private final Map<String, CompletableFuture<Boolean>> running = new ConcurrentHashMap<>();

  /** Fails if the path exists, because that entry would be lost, or later be deleted as surplus. */
  void create(Path path, Creation creation) throws IOException {
    String folded =
        Normalizer.normalize(path.toString(), Normalizer.Form.NFD).toUpperCase(Locale.ROOT);
    CompletableFuture<Boolean> ended = new CompletableFuture<>();
    CompletableFuture<Boolean> other;
    while ((other = running.putIfAbsent(folded, ended)) != null) {
      var _ = other.join();
    }
    try {
      if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
        throw new FailedException(
            path
                + " exists, but was not listed, so this file system may ignore case. If the source was renamed, add --delete-before. If it has both spellings, rename or exclude one");
      }
      creation.run();
    } finally {
      var _ = running.remove(folded, ended);
      ended.complete(true);
    }
  }
}
