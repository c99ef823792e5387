package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Keys.Table;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Finds the files that refer to a chunk. */
public record ChunkUsers(Tables t) {
  private static final int MAX_SEARCHED_REFERRERS = 16;

  /** The most files, extents and frozen files that one search for a frozen file visits in all. */
  private static final int MAX_FROZEN_SEARCH_STEPS = 256;

  /** Up to {@code limit} existing files whose current version refers to a chunk. */
  public List<Long> filesOfChunk(long group, long chunk, int limit) {
    ChunkEntry entry = t.chunkEntry(group, chunk);
    if (entry == null || limit < 1) {
      return List.of();
    }
    if (entry.row() == null) {
      if (t.pack(entry.inode()) != null) {
        return t.packFiles(entry.inode(), limit);
      }
      return t.inode(entry.inode()) == null ? List.of() : List.of(entry.inode());
    }
    List<Long> files = new ArrayList<>();
    for (long file = nextReferrer(chunk, 0); file != 0; file = nextReferrer(chunk, file)) {
      if (t.inode(file) != null && files.add(file) && files.size() == limit) {
        break;
      }
    }
    return files;
  }

  /**
   * Whether several files refer to a chunk. Many deleted ones count too: a snapshot can keep the
   * thousands of files of a pack, and every read would otherwise search them all.
   */
  public boolean isShared(long group, long chunk) {
    int seen = 0;
    int existing = 0;
    for (long file = nextReferrer(chunk, 0); file != 0; file = nextReferrer(chunk, file)) {
      if (++seen > MAX_SEARCHED_REFERRERS || (t.inode(file) != null && ++existing == 2)) {
        return true;
      }
    }
    if (seen == 0 && filesOfChunk(group, chunk, 2).size() > 1) {
      return true; // level 1 has no references
    }
    return existing == 1 && Origin.any(t) && isInFrozenFile(chunk);
  }

  /** Whether an existing frozen file shows bytes of a chunk; true if it is too costly to tell. */
  private boolean isInFrozenFile(long chunk) {
    byte[] references = Table.CHUNK_REFERENCES.key(chunk);
    int steps = MAX_FROZEN_SEARCH_STEPS;
    for (List<byte[]> next = t.keys(references, 1); !next.isEmpty() && steps > 0; steps--) {
      long inode = Keys.number(next.getFirst(), 1);
      List<byte[]> extents =
          Origin.isKept(t, inode)
              ? t.keys(Table.CHUNK_REFERENCES.key(chunk, inode), steps)
              : List.of();
      steps -= extents.size();
      for (int i = 0; i < extents.size() && steps > 0; i++) {
        List<Origin.Keeper> keepers = Origin.keepers(t, inode, extentOf(extents.get(i)), steps);
        if (keepers.stream()
            .anyMatch(k -> t.inode(k.file()) != null && Origin.isFrozen(t, k.file()))) {
          return true;
        }
        steps -= keepers.size();
      }
      next = t.keysFrom(references, Table.CHUNK_REFERENCES.key(chunk, inode + 1), 1);
    }
    return steps <= 0;
  }

  private ExtentRow extentOf(byte[] reference) {
    long inode = Keys.number(reference, 1);
    long end = Keys.number(reference, 2);
    long died = Keys.number(reference, 3);
    byte[] key =
        died == 0 ? Table.EXTENTS.key(inode, end) : Table.RETIRED_EXTENTS.key(inode, end, died);
    return Objects.requireNonNull(t.get(ExtentRow.class, key));
  }

  /** The first inode above {@code after} with a current extent in the chunk, or 0. */
  private long nextReferrer(long chunk, long after) {
    long[] found = {0};
    t.scan(
        Table.CHUNK_REFERENCES.key(chunk),
        Table.CHUNK_REFERENCES.key(chunk, after + 1),
        (key, _) -> {
          found[0] = Keys.number(key, 3) == 0 ? Keys.number(key, 1) : 0;
          return found[0] == 0;
        });
    return found[0];
  }
}
