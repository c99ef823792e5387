package dev.ashlar.cli.transfer;

import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.walk.PathTooLongException;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk;
import dev.ashlar.protocol.message.MasterReply.Entry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Lists local directories for a {@link TreeWalk}. */
public final class LocalListing {
  private LocalListing() {}

  /**
   * Reads the entries lazily. One that has vanished is left out, and one that cannot be examined is
   * reported to the tasks. The caller closes the stream.
   */
  @SuppressWarnings("StreamResourceLeak")
  public static Stream<Entry> list(String directory, Tasks tasks) throws IOException {
    return Files.list(LocalPaths.of(directory))
        .map(child -> entry(child, tasks))
        .filter(Objects::nonNull);
  }

  private static @Nullable Entry entry(Path child, Tasks tasks) {
    try {
      return new Entry(
          LocalPaths.text(child.getFileName()),
          LocalAttributes.stat(PathTooLongException.check(child)));
    } catch (NoSuchFileException e) {
      return null;
    } catch (IOException e) {
      tasks.failed(child.toString(), e);
      return null;
    }
  }
}
