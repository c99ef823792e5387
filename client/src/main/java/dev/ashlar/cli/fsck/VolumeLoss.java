package dev.ashlar.cli.fsck;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.access.VolumeFiles;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The effect of lost chunks on a volume or snapshot.
 *
 * @param lost unreadable ranges, in offsets of the volume and not of its log
 * @param detail other consequences, or empty
 */
public record VolumeLoss(String name, List<Range> lost, String detail) {
  /** A volume's log in a snapshot of its directory or of the root. */
  private static final Pattern FROZEN_LOG =
      Pattern.compile(
          "(?:/\\.volumes/\\.snapshots/([^/]+)|/\\.snapshots/([^/]+)/\\.volumes)/([^./@][^/@]*)");

  /** Bytes of a volume. */
  public record Range(long offset, long length) {}

  /** Maps lost chunks to volume ranges. It is implemented in the module that knows the format. */
  @FunctionalInterface
  public interface Locator {
    VolumeLoss locate(AshlarFileSystem fs, String name, Set<Long> lostChunks);
  }

  /** One element for each volume and snapshot that has a lost chunk among the problems. */
  public static List<VolumeLoss> find(
      AshlarFileSystem fs, List<Problem> problems, Locator locator) {

    Map<String, Set<Long>> chunks = new TreeMap<>();
    for (Problem problem : problems) {
      String name = problem.kind() == Problem.Kind.LOST ? nameOfLog(problem.path()) : null;
      if (name != null) {
        chunks
            .computeIfAbsent(name, _ -> new HashSet<>())
            .add(Long.parseUnsignedLong(problem.chunk(), 16));
      }
    }
    List<VolumeLoss> losses = new ArrayList<>();
    chunks.forEach((name, lost) -> losses.add(locator.locate(fs, name, lost)));
    return losses;
  }

  private static @Nullable String nameOfLog(String path) {
    Matcher frozen = FROZEN_LOG.matcher(path);
    if (frozen.matches()) {
      return frozen.group(3) + "@" + Objects.requireNonNullElse(frozen.group(1), frozen.group(2));
    }
    String prefix = VolumeFiles.DIRECTORY + "/";
    return path.startsWith(prefix) && !path.startsWith(prefix + ".")
        ? path.substring(prefix.length())
        : null;
  }
}
