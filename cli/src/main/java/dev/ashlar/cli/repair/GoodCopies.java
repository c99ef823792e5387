package dev.ashlar.cli.repair;

import dev.ashlar.cli.fsck.GoodCopy;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Finds the copies that a repair tries. Each method lists the most promising one first. */
public interface GoodCopies {
  /** Opens a copy, or returns null if there is none. */
  @FunctionalInterface
  interface Opener {
    @Nullable GoodCopy open() throws IOException;
  }

  /**
   * @param path of a live file; a version in a snapshot has the path that it had when it was live
   */
  default List<Opener> ofFile(String path) throws IOException {
    return List.of();
  }

  /**
   * @param name of a volume or one of its snapshots
   */
  default List<Opener> ofVolume(String name) throws IOException {
    return List.of();
  }

  /** Returns what follows a directory in a path, such as "/a/b", or null if it is not below it. */
  static @Nullable String below(String directory, String path) {
    String prefix = directory.equals("/") ? "" : directory;
    return path.equals(prefix) || path.startsWith(prefix + "/")
        ? path.substring(prefix.length())
        : null;
  }
}
