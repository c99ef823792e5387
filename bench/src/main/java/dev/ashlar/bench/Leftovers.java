package dev.ashlar.bench;

import java.io.IOException;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.NullMarked;

/** Removes the clusters that are still running when a benchmark is interrupted. Thread-safe. */
@NullMarked
final class Leftovers {
  private static final Set<Removable> CLUSTERS = new HashSet<>();
  private static boolean exiting;

  static {
    Runtime.getRuntime().addShutdownHook(new Thread(Leftovers::removeAll, "bench-cleanup"));
  }

  /** A cluster with its processes and its directory. */
  interface Removable {
    /** Is called once. */
    void remove() throws IOException;
  }

  private Leftovers() {}

  static synchronized void add(Removable cluster) throws IOException {
    if (exiting) {
      throw new IOException("Interrupted");
    }
    CLUSTERS.add(cluster);
  }

  static synchronized void remove(Removable cluster) throws IOException {
    if (CLUSTERS.remove(cluster)) {
      cluster.remove();
    }
  }

  private static synchronized void removeAll() {
    exiting = true;
    if (!CLUSTERS.isEmpty()) {
      ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
    }
    for (Removable cluster : CLUSTERS) {
      try {
        cluster.remove();
      } catch (IOException e) {
        System.err.println("ashlar bench: Cannot remove its cluster: " + e.getMessage());
      }
    }
    CLUSTERS.clear();
  }
}
