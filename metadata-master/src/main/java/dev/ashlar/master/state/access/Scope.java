package dev.ashlar.master.state.access;

import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import java.util.ArrayList;
import java.util.List;

/**
 * Compares absolute paths with the path and volume limits of a caller.
 *
 * @param guarded whether the feature level closes the {@link ClusterDirectories}
 * @param volumePrefixes whether the feature level has volume limits that are prefixes
 */
record Scope(Caller caller, boolean guarded, boolean volumePrefixes) {
  boolean contains(String path) {
    return !caller.path().isEmpty() && isWithin(path, caller.path()) && !isClosed(path);
  }

  /** Whether a path leads into a cluster directory, and the caller's own path does not. */
  boolean isClosed(String path) {
    return guarded && ClusterDirectories.closedLength(path) > caller.path().length();
  }

  /** Whether this is in the caller's subtree, or a closed directory that is listed there. */
  boolean shows(String path) {
    return contains(path)
        || (isClosed(path) && contains(path.substring(0, Math.max(1, path.lastIndexOf('/')))));
  }

  /** Whether this is the caller's subtree or a directory above it. */
  boolean leadsToSubtree(String path) {
    return !caller.path().isEmpty() && isWithin(caller.path(), path);
  }

  boolean leadsToVolume(String directory) {
    return !caller.volume().isEmpty() && isWithin(VolumeFiles.DIRECTORY, directory);
  }

  boolean isVolumeDirectory(String path) {
    return !caller.volume().isEmpty() && path.equals(VolumeFiles.DIRECTORY);
  }

  boolean isVolumeFile(String path) {
    int slash = path.lastIndexOf('/');
    String name = path.substring(slash + 1);
    return isVolumeDirectory(path.substring(0, slash))
        && (volumePrefixes
            ? VolumeFiles.isCovered(name, caller.volume())
            : VolumeFiles.belongsTo(name, caller.volume()));
  }

  /** Prefixes of the entries of a directory that lead to the subtree or the volume. */
  List<String> entryPrefixes(String directory) {
    List<String> prefixes = new ArrayList<>();
    if (leadsToSubtree(directory) && !contains(directory)) {
      prefixes.add(nextName(directory, caller.path()));
    }
    if (isVolumeDirectory(directory)) {
      prefixes.addAll(List.of(VolumeFiles.prefixOf(caller.volume()), VolumeFiles.TEMPORARY_PREFIX));

    } else if (leadsToVolume(directory)) {
      prefixes.add(nextName(directory, VolumeFiles.DIRECTORY));
    }
    return prefixes;
  }

  /** The limits, for messages. */
  String describe() {
    String volume = caller.volume().isEmpty() ? "" : "volume " + caller.volume();
    if (!volumePrefixes && volume.endsWith("*")) {
      volume += ", which needs 'ashlar upgrade'";
    }
    return caller.path() + (caller.path().isEmpty() || volume.isEmpty() ? "" : " and ") + volume;
  }

  private static String nextName(String directory, String below) {
    return below.substring(directory.equals("/") ? 1 : directory.length() + 1).split("/", 2)[0];
  }

  private static boolean isWithin(String path, String directory) {
    return directory.equals("/") || path.equals(directory) || path.startsWith(directory + "/");
  }
}
