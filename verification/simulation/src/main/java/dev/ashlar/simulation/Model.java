package dev.ashlar.simulation;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The reference model of the file system: the history of possible contents of every path. */
final class Model {
  private final Map<String, NameHistory> names = new TreeMap<>();
  private final List<SharedHistory> shared = new ArrayList<>();
  private long stamps;

  NameHistory name(String path) {
    return names.computeIfAbsent(path, NameHistory::new);
  }

  List<NameHistory> names() {
    return List.copyOf(names.values());
  }

  List<SharedHistory> shared() {
    return shared;
  }

  /** Returns the directory of a client, or as often the empty path of the root. */
  String randomDirectory(RandomGenerator random) {
    if (names.isEmpty() || random.nextBoolean()) {
      return "";
    }
    String path = names().get(random.nextInt(names.size())).path();
    return path.substring(0, path.lastIndexOf('/'));
  }

  /** Describes a file that the masters keep although no name refers to it, or returns null. */
  @Nullable String leakedFile(List<FileChunks> files) {
    Map<String, Long> inodes = new HashMap<>();
    for (FileChunks f : files) {
      long inode = f.attr().inode();
      NameHistory name = names.get(f.path()); // null for staged files
      if (name != null && (name.absent() || inodes.merge(f.path(), inode, Math::min) != inode)) {
        return "A file is kept that " + f.path() + " no longer stands for";
      }
    }
    return null;
  }

  /** Returns a unique stamp for new content. */
  long stamp() {
    return ++stamps;
  }
}
