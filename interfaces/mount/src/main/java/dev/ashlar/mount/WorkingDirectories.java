package dev.ashlar.mount;

import dev.ashlar.client.FileChange;
import dev.ashlar.linux.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps getcwd right in directories that other clients move. The kernel moves its own entry of a
 * directory only when it looks up the new path, so this class has that path looked up.
 *
 * @param remote the mounted directory's path in the cluster
 */
record WorkingDirectories(MovedDirectories moved, String remote, Path mountPoint) {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final Logger LOG = LoggerFactory.getLogger(WorkingDirectories.class);

  void follow(List<FileChange> changes) {
    Map<String, Long> oldNames = new HashMap<>();
    Map<Long, String> newPaths = new HashMap<>();
    for (FileChange change : changes) {
      if (change.kind() == FileChange.Kind.MOVED_FROM && moved.isKnown(change.inode())) {
        oldNames.put(change.name(), change.inode());
      } else if (change.kind() == FileChange.Kind.MOVED_TO) {
        newPaths.put(change.inode(), change.path());
      }
    }
    if (!oldNames.isEmpty()) {
      for (String name : namesInUse()) {
        String path = newPaths.remove(oldNames.get(name));
        if (path != null) {
          lookUp(path);
        }
      }
    }
  }

  /** The names in the paths of all working directories. A container has other paths to them. */
  private static Set<String> namesInUse() {
    Set<String> names = new HashSet<>();
    for (long pid : ProcessHandle.allProcesses().map(ProcessHandle::pid).toList()) {
      try {
        for (Path name : Files.readSymbolicLink(Path.of("/proc/" + pid + "/cwd"))) {
          names.add(name.toString().replaceFirst(" \\(deleted\\)$", ""));
        }
      } catch (IOException e) {
        // The process has ended, or belongs to another user.
      }
    }
    return names;
  }

  private void lookUp(String clusterPath) {
    String prefix = remote.equals("/") ? remote : remote + "/";
    if (!clusterPath.startsWith(prefix)) {
      return;
    }
    try {
      // In another process: one that is killed while it waits for its own mount never ends.
      var _ =
          Programs.run(
              List.of("stat", "--", mountPoint + "/" + clusterPath.substring(prefix.length())),
              TIMEOUT);
    } catch (IOException e) {
      LOG.debug("Cannot look up {}: {}", clusterPath, e.getMessage());
    }
  }
}
