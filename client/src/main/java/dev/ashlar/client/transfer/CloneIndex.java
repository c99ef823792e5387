package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.diff.ChangedRanges;
import dev.ashlar.client.diff.TreeDifferences;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Maps shared chunk ranges to files that the receiver of a transfer already has (in the base
 * snapshot, or sent earlier), so that it can clone them. Only {@link #search} is thread-safe.
 */
final class CloneIndex {
  /** At this size the index is cleared, and so forgets the new files. */
  private static final int MAX_EXTENTS = 250_000;

  /**
   * The files that share a file's new data.
   *
   * @param earlier such files in the base
   * @param shared whether such a file exists in the same snapshot
   */
  record Clones(List<TreeReply.Located> earlier, boolean shared) {
    static final Clones NONE = new Clones(List.of(), false);
  }

  private record Position(long chunk, long offset) {}

  /** A chunk range up to {@code end}. Its file offset is its chunk offset minus {@code shift}. */
  private record Source(long end, long shift, String basePath, long link) {}

  private final AshlarFileSystem fs;
  private final long from;
  private final long to;
  private final Set<Long> loaded = new HashSet<>();

  /** The ranges do not overlap. */
  private final NavigableMap<Position, Source> sources =
      new TreeMap<>(Comparator.comparingLong(Position::chunk).thenComparingLong(Position::offset));

  /**
   * @param from the directory in the base, or 0
   */
  CloneIndex(AshlarFileSystem fs, long from, long to) {
    this.fs = fs;
    this.from = from;
    this.to = to;
  }

  /**
   * @param before the file that this one replaces, or null
   */
  Clones search(@Nullable Attr before, Attr file) throws AshlarException {
    long version =
        before != null && TreeDifferences.isSameInode(before, file) ? before.version() : -1;
    List<TreeReply.Located> earlier = new ArrayList<>();
    boolean shared = false;
    long offset = 0;
    do {
      TreeReply.Clones page =
          fs.snapshots()
              .clones(new TreeRequest.FindClones(from, to, file.inode(), version, offset));
      earlier.addAll(page.earlier());
      shared |= page.shared();
      offset = page.next();
    } while (offset != 0 && earlier.size() < MAX_EXTENTS);
    return new Clones(earlier, shared);
  }

  /** Adds the files of the base that the next file needs. */
  void load(Clones clones) throws AshlarException {
    if (sources.size() >= MAX_EXTENTS) {
      sources.clear();
      loaded.clear();
    }
    for (TreeReply.Located file : clones.earlier()) {
      if (loaded.add(file.attr().inode())) {
        add(file.attr(), file.path(), 0);
      }
    }
  }

  /** Adds a new file that has been sent with its inode as its link number. */
  void sent(Attr file) throws AshlarException {
    add(file, "", SnapshotIds.inode(file.inode()));
  }

  private void add(Attr file, String basePath, long link) throws AshlarException {
    ChangedRanges extents = new ChangedRanges(fs, null, file);
    for (ChangedRanges.Range range = extents.next();
        range != null && sources.size() < MAX_EXTENTS;
        range = extents.next()) {
      for (long at = range.offset(); at < range.end(); ) {
        Piece piece = find(extents, at, range.end());
        if (piece.record == null) {
          sources.put(
              new Position(extents.chunk(), at + extents.shift()),
              new Source(piece.end + extents.shift(), extents.shift(), basePath, link));
        }
        at = piece.end;
      }
    }
  }

  /**
   * The leading part of a file range.
   *
   * @param record the clone record, or null if the receiver lacks the data
   */
  record Piece(long end, Change.@Nullable Clone record) {}

  /** Looks up a part of the last range of {@code extents}. */
  Piece find(ChangedRanges extents, long offset, long end) {
    Position start = new Position(extents.chunk(), offset + extents.shift());
    Map.Entry<Position, Source> floor = sources.floorEntry(start);
    if (floor != null
        && floor.getKey().chunk == start.chunk
        && floor.getValue().end > start.offset) {
      Source source = floor.getValue();
      long length = Math.min(end - offset, source.end - start.offset);
      return new Piece(
          offset + length,
          new Change.Clone(
              offset, length, source.basePath, source.link, start.offset - source.shift));
    }
    Position next = sources.higherKey(start);
    return new Piece(
        next == null || next.chunk != start.chunk
            ? end
            : Math.min(end, next.offset - extents.shift()),
        null);
  }
}
