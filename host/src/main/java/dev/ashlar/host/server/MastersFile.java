package dev.ashlar.host.server;

import dev.ashlar.cli.remote.MasterLists;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the addresses of the present masters, one to a line, so that a host finds its cluster
 * after those in its configuration have been replaced.
 */
final class MastersFile {
  private static final Logger LOG = LoggerFactory.getLogger(MastersFile.class);
  private static final Duration INTERVAL = Duration.ofSeconds(1);
  private static final Duration RETRY = Duration.ofMinutes(1);

  private List<String> stored;

  private MastersFile(List<String> stored) {
    this.stored = stored;
  }

  /** Updates the file until the process ends. */
  static void keep(Path file, Supplier<List<String>> masters) {
    MastersFile keeper = new MastersFile(MasterLists.read(file));
    new WorkerThread("masters-file").repeat(RETRY, () -> keeper.update(file, masters.get()));
  }

  private Duration update(Path file, List<String> present) {
    try {
      if (!present.isEmpty() && !present.equals(stored)) {
        AtomicFile.replace(
            file, (String.join("\n", present) + "\n").getBytes(StandardCharsets.UTF_8));
        stored = present;
      }
      return INTERVAL;
    } catch (IOException e) {
      LOG.warn("Cannot write {}, will retry: {}", file, e.toString());
      return RETRY;
    }
  }
}
