package dev.ashlar.chunkserver.store.index;

import dev.ashlar.chunkserver.store.io.LinuxFiles;
import dev.ashlar.lmdb.LmdbFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Verifies an index file, whose pages have no checksums. Besides the page structure, it checks
 * every entry's checksum, and that the group table lists exactly the blocks of the block table. Not
 * thread-safe.
 */
public final class IndexCheck implements LmdbFile.Visitor {
  /** A batch of a sweep takes about 2 % of the heap. */
  static final int BATCH = Math.clamp(Runtime.getRuntime().maxMemory() / 4096, 1 << 16, 1 << 22);

  /** The sum of the block table's hashes minus that of the group table's; 0 if the tables match. */
  private long difference;

  /** The digest of the entries minus the stored one. */
  private long digestDifference;

  IndexCheck() {}

  /** Call after all entries. Only for an index whose last writer has kept its digest. */
  void requireConsistent() throws LmdbFile.Damaged {
    if (difference != 0 || digestDifference != 0) {
      throw new LmdbFile.Damaged("the entries of the index do not belong together");
    }
  }

  /**
   * Describes the damage in an index file as a sentence fragment, or returns null if there is none.
   *
   * @param withDigest whether the file must also be exactly what one checkpoint wrote
   */
  public static @Nullable String fault(Path file, boolean withDigest) throws AshlarException {
    try (LmdbFile open = new LmdbFile(file)) {
      IndexCheck check = new IndexCheck();
      for (LmdbFile.Tree table : open.tables()) {
        open.sweep(table, check, BATCH, () -> {});
      }
      if (withDigest) {
        check.requireConsistent();
      }
      return check.difference == 0
          ? null
          : file + " has a group table that does not match its blocks";
    } catch (IOException e) {
      if (!(e instanceof LmdbFile.Damaged)
          && LinuxFiles.cannotOpen(file, e) instanceof AshlarException exhausted) {
        throw exhausted;
      }
      return String.valueOf(e.getMessage());
    }
  }

  @Override
  public void entry(String table, byte[] key, byte[] value) throws IOException {
    if (!table.equals(LmdbStore.TABLE)) {
      throw new LmdbFile.Damaged("there is an unknown table in the index");
    }
    require(key.length > 0);
    switch (key[0]) {
      case IndexKeys.BLOCK -> {
        require(key.length == 19);
        BlockKey block = IndexKeys.blockOf(key);
        difference += hash(IndexValues.decode(block, key, value).group(), block);
      }
      case IndexKeys.GROUP -> {
        require(key.length == 27 && value.length == 0);
        difference -= hash(IndexKeys.longAfterTable(key), IndexKeys.blockOf(key));
      }
      case IndexKeys.FENCE, IndexKeys.META -> IndexValues.verifyChecksum(key, value);
      default -> throw new LmdbFile.Damaged("an entry of the index has an unknown key");
    }
    digestDifference +=
        Arrays.equals(key, CheckpointedStore.DIGEST_KEY)
            ? -ByteBuffer.wrap(value).getLong()
            : CheckpointedStore.hash(key, value);
  }

  private static void require(boolean valid) throws LmdbFile.Damaged {
    if (!valid) {
      throw new LmdbFile.Damaged("an entry of the index has a damaged key");
    }
  }

  /**
   * A hash that mixes well, so that different sets of entries almost surely have different sums.
   */
  private static long hash(long group, BlockKey block) {
    long h = 0x9E3779B97F4A7C15L;
    for (long part : new long[] {group, block.chunk(), block.version(), block.index()}) {
      h = (h ^ part) * 0xFF51AFD7ED558CCDL;
      h ^= h >>> 32;
      h *= 0xC4CEB9FE1A85EC53L;
      h ^= h >>> 29;
    }
    return h;
  }
}
