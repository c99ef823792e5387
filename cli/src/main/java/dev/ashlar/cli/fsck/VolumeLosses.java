package dev.ashlar.cli.fsck;

import dev.ashlar.cli.fsck.VolumeLoss.LostChunks;
import dev.ashlar.cli.fsck.VolumeLoss.StoreLoss;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/** Finds the volumes and snapshots that the damaged files of a run of fsck affect. */
public final class VolumeLosses {
  /** An entry of the volume directory, or of that directory in a snapshot of it or of the root. */
  private static final Pattern ENTRY =
      Pattern.compile(
          "(/\\.volumes|/\\.volumes/\\.snapshots/([^/]+)|/\\.snapshots/([^/]+)/\\.volumes)/((?:[^./@]|\\.store-)[^/]*)");

  private VolumeLosses() {}

  /** Whether the loss in the file with this path is described as that of a volume. */
  public static boolean describes(String path) {
    Matcher entry = ENTRY.matcher(path);
    return entry.matches()
        && (isOfStore(entry.group(4)) || nameOf(entry, entry.group(4)).isPresent());
  }

  /**
   * One element for each volume and snapshot that the damaged files affect. Each is located when
   * the iteration reaches it, because the ranges of all may not fit into memory.
   */
  public static Iterable<VolumeLoss> find(
      AshlarFileSystem fs, List<DamagedFile> files, LostChunks chunks, VolumeLossLocator locator) {
    Set<String> paths = entryPaths(files.stream());
    return find(fs, paths, chunks, locator);
  }

  /** The same for the result of a run, with the accepted losses marked. */
  public static Iterable<VolumeLoss> find(
      AshlarFileSystem fs, List<DamagedFile> files, Fsck fsck, VolumeLossLocator locator) {
    Iterable<VolumeLoss> all = find(fs, files, fsck::lostRanges, locator);
    if (!fsck.hasAcceptedLosses()) {
      return all;
    }
    Set<String> paths = entryPaths(files.stream().filter(file -> !file.accepted()));
    LostChunks unaccepted = fsck::openLostRanges;
    Set<String> open = new HashSet<>();
    find(fs, paths, unaccepted, locator).forEach(loss -> open.add(loss.name()));
    return () ->
        StreamSupport.stream(all.spliterator(), false)
            .map(loss ->
                new VolumeLoss(
                    loss.name(), loss.lost(), loss.detail(), !open.contains(loss.name())))
            .iterator();
  }

  private static Set<String> entryPaths(Stream<DamagedFile> files) {
    return files
        .flatMap(file -> file.paths().stream())
        .filter(ENTRY.asMatchPredicate())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static Iterable<VolumeLoss> find(
      AshlarFileSystem fs, Set<String> paths, LostChunks chunks, VolumeLossLocator locator) {
    Set<String> logs = new HashSet<>();
    Set<String> candidates = new TreeSet<>();
    Map<String, Set<String>> storeDetails = new HashMap<>();
    for (Matcher entry : paths.stream().map(ENTRY::matcher).filter(Matcher::matches).toList()) {
      String file = entry.group(4);
      if (isOfStore(file)) {
        StoreLoss store = locator.locateInStore(fs, entry.group(1), file, chunks);
        store.readers().forEach(log -> nameOf(entry, log).ifPresent(candidates::add));
        store.volumes().stream()
            .flatMap(volume -> nameOf(entry, volume).stream())
            .forEach(name ->
                storeDetails.computeIfAbsent(name, _ -> new LinkedHashSet<>()).add(store.detail()));
      } else {
        nameOf(entry, file).ifPresent(logs::add);
      }
    }
    candidates.addAll(logs);
    Set<String> names = new TreeSet<>(candidates);
    names.addAll(storeDetails.keySet());
    return () ->
        names.stream()
            .map(name ->
                (candidates.contains(name)
                        ? locator.locate(fs, name, chunks)
                        : new VolumeLoss(name, List.of(), VolumeLoss.OBSOLETE))
                    .plus(String.join(". ", storeDetails.getOrDefault(name, Set.of()))))
            .filter(
                loss -> logs.contains(loss.name()) || !loss.detail().equals(VolumeLoss.OBSOLETE))
            .iterator();
  }

  /** The name of a log in the directory of an entry. A snapshot in a snapshot has none. */
  private static Optional<String> nameOf(Matcher entry, String log) {
    String snapshot = entry.group(2) != null ? entry.group(2) : entry.group(3);
    return snapshot == null
        ? Optional.of(log)
        : Optional.of(log + "@" + snapshot).filter(_ -> VolumeFiles.isLive(log));
  }

  private static boolean isOfStore(String file) {
    return file.startsWith(VolumeFiles.STORE_PREFIX) || VolumeFiles.isReserved(file);
  }
}
