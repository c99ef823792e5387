package dev.ashlar.protocol.internal.archive;

import dev.ashlar.protocol.message.ChunkReply;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;

/** The files of the archive and their copies, as some disks have listed them. Immutable. */
public final class ArchiveCatalog {
  private static final Comparator<ArchiveFile> OLDEST_FIRST =
      Comparator.comparingLong(ArchiveFile::timeline)
          .thenComparingLong(ArchiveFile::id)
          .thenComparing(ArchiveFile::name);

  private final NavigableMap<ArchiveFile, Map<Long, Long>> copies = new TreeMap<>(OLDEST_FIRST);
  private final Map<Key, ArchiveFile> byId = new HashMap<>();

  private record Key(long chain, long id) {}

  /** A file, and how much of it is needed. */
  public record Piece(ArchiveFile file, long bytes) {}

  /**
   * A base that has all its files.
   *
   * @param pieces in order, the last of which is the end
   */
  public record Base(ArchiveFile end, List<Piece> pieces) {}

  public ArchiveCatalog(Map<Long, ChunkReply.ArchiveFiles> listings) {
    listings.forEach((disk, listing) -> {
      for (ChunkReply.ArchiveFiles.Entry entry : listing.files()) {
        ArchiveFile.parse(entry.name())
            .ifPresent(file -> {
              copies.computeIfAbsent(file, _ -> new TreeMap<>()).put(disk, entry.bytes());
              byId.put(new Key(file.chain(), file.id()), file);
            });
      }
    });
  }

  /** Oldest first. */
  public List<ArchiveFile> files() {
    return List.copyOf(copies.keySet());
  }

  /** The length of each copy, by its disk. */
  public Map<Long, Long> copies(ArchiveFile file) {
    return copies.getOrDefault(file, Map.of());
  }

  /** The disks that have all of a piece. */
  public List<Long> disks(Piece piece) {
    return copies(piece.file).entrySet().stream()
        .filter(copy -> copy.getValue() >= piece.bytes)
        .map(Map.Entry::getKey)
        .toList();
  }

  /** The log files of a chain, in the order of their first entries. */
  public List<ArchiveFile> logs(long chain) {
    return copies.keySet().stream()
        .filter(file -> file.kind() == ArchiveFile.Kind.LOG && file.chain() == chain)
        .sorted(Comparator.comparingLong(ArchiveFile::index))
        .toList();
  }

  /** The complete bases. Those of the chain that was written last come first, newest first. */
  public List<Base> bases() {
    Map<Long, Integer> recency = new HashMap<>();
    copies.descendingKeySet().forEach(file -> recency.putIfAbsent(file.chain(), recency.size()));
    return copies.descendingKeySet().stream()
        .filter(file -> file.kind() == ArchiveFile.Kind.END)
        .sorted(Comparator.comparing(file -> recency.getOrDefault(file.chain(), 0)))
        .flatMap(end ->
            path(new Piece(end, 0), file -> file.previous() == 0)
                .map(pieces -> new Base(end, pieces))
                .stream())
        .toList();
  }

  /**
   * Follows the links from a file back to the first one that matches.
   *
   * @return the pieces in the order in which they were written; empty if no disk has one of them
   */
  public Optional<List<Piece>> path(Piece last, Predicate<ArchiveFile> isFirst) {
    List<Piece> pieces = new ArrayList<>();
    for (Piece piece = last; !disks(piece).isEmpty(); ) {
      pieces.add(piece);
      ArchiveFile file = piece.file;
      if (isFirst.test(file)) {
        return Optional.of(List.copyOf(pieces.reversed()));
      }
      ArchiveFile previous = byId.get(new Key(file.chain(), file.previous()));
      if (previous == null || previous.id() >= file.id()) {
        break;
      }
      piece = new Piece(previous, file.previousBytes());
    }
    return Optional.empty();
  }
}
