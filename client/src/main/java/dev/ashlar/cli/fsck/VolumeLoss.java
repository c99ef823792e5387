package dev.ashlar.cli.fsck;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.access.VolumeFiles;
import dev.ashlar.protocol.internal.ReservedNames;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The effect of lost chunks on a volume or snapshot.
 *
 * @param lost unreadable ranges, in offsets of the volume and not of its log
 * @param detail other consequences, or empty
 */
public record VolumeLoss(String name, List<Range> lost, String detail) {
  /** The detail of a volume that has lost nothing that it needs. */
  public static final String OBSOLETE = "Only obsolete data is lost";

  /** An entry of the volume directory, or of that directory in a snapshot of it or of the root. */
  private static final Pattern ENTRY =
      Pattern.compile(
          "(/\\.volumes|/\\.volumes/\\.snapshots/([^/]+)|/\\.snapshots/([^/]+)/\\.volumes)/([^./@][^/]*)");

  /** Bytes of a volume. */
  public record Range(long offset, long length) {}

  /**
   * The effect of lost chunks in a file of the store that volumes share with their snapshots.
   *
   * @param readers the logs in the same directory that may need these chunks
   * @param detail what has happened to the store
   */
  public record StoreLoss(List<String> readers, String detail) {}

  /** Maps lost chunks to volume ranges. It is implemented in the module that knows the format. */
  @FunctionalInterface
  public interface Locator {
    VolumeLoss locate(AshlarFileSystem fs, String name, Set<Long> lostChunks);

    /** Describes the loss in a file with a {@linkplain VolumeFiles#isReserved reserved} name. */
    default StoreLoss locateInStore(
        AshlarFileSystem fs, String directory, String file, Set<Long> lostChunks) {
      return new StoreLoss(List.of(), "Its store has lost chunks");
    }
  }

  /** One element for each volume and snapshot that a lost chunk among the problems affects. */
  public static List<VolumeLoss> find(
      AshlarFileSystem fs, List<Problem> problems, Locator locator) {
    Set<String> paths = new TreeSet<>();
    Set<Long> chunks = new HashSet<>();
    for (Problem problem : problems) {
      if (problem.kind() == Problem.Kind.LOST && ENTRY.matcher(problem.path()).matches()) {
        paths.add(problem.path());
        chunks.add(Long.parseUnsignedLong(problem.chunk(), 16));
      }
    }
    Set<String> logs = new HashSet<>();
    Set<String> candidates = new TreeSet<>();
    Map<String, Set<String>> storeDetails = new HashMap<>();
    for (Matcher entry : paths.stream().map(ENTRY::matcher).filter(Matcher::matches).toList()) {
      String file = entry.group(4);
      if (VolumeFiles.isReserved(file)) {
        StoreLoss store = locator.locateInStore(fs, entry.group(1), file, chunks);
        store.readers.forEach(log -> nameOf(entry, log).ifPresent(candidates::add));
        nameOf(entry, ReservedNames.volumeOf(file))
            .ifPresent(name ->
                storeDetails.computeIfAbsent(name, _ -> new LinkedHashSet<>()).add(store.detail));
      } else {
        nameOf(entry, file).ifPresent(logs::add);
      }
    }
    candidates.addAll(logs);
    Map<String, VolumeLoss> losses = new TreeMap<>();
    for (String name : candidates) {
      VolumeLoss loss = locator.locate(fs, name, chunks);
      if (logs.contains(name) || !loss.detail.equals(OBSOLETE)) {
        losses.put(name, loss);
      }
    }
    storeDetails.forEach((name, details) ->
        losses.merge(
            name, new VolumeLoss(name, List.of(), String.join(". ", details)), VolumeLoss::plus));
    return List.copyOf(losses.values());
  }

  private VolumeLoss plus(VolumeLoss store) {
    boolean replace = detail.isEmpty() || detail.equals(OBSOLETE);
    return new VolumeLoss(name, lost, replace ? store.detail : detail + ". " + store.detail);
  }

  /** The name of a log in the directory of an entry. A snapshot in a snapshot has none. */
  private static Optional<String> nameOf(Matcher entry, String log) {
    String snapshot = entry.group(2) != null ? entry.group(2) : entry.group(3);
    return snapshot == null
        ? Optional.of(log)
        : Optional.of(log + "@" + snapshot).filter(_ -> VolumeFiles.isLive(log));
  }
}
