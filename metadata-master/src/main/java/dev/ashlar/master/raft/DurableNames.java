package dev.ashlar.master.raft;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Sees to it that the names of the library's files last: it never syncs a directory itself. */
final class DurableNames {
  private DurableNames() {}

  /** Makes the names of a directory last, and those of all between it and {@code top}. */
  static void sync(Path top, Path directory) throws IOException {
    for (Path at = directory; at != null && at.startsWith(top); at = at.getParent()) {
      try (FileChannel channel = FileChannel.open(at, StandardOpenOption.READ)) {
        channel.force(true);
      }
    }
  }
}
