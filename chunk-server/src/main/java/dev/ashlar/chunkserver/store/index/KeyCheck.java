package dev.ashlar.chunkserver.store.index;

import dev.ashlar.lmdb.LmdbFile;
import dev.ashlar.lmdb.LmdbTable;
import dev.ashlar.protocol.BlockKey;
import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Proves keys in an index that has not been verified as a whole yet. A damaged key that is still in
 * order lies next to its true place, so a key is absent only if both of its neighbours are intact.
 * The check of a page covers the entries whose checksum is in that page. The others are large rows,
 * and the entries of the group table.
 */
record KeyCheck(LmdbTable.Snapshot index) {
  /** Checks this key if it exists, and otherwise its neighbours. */
  void checkAround(byte[] key) throws IOException {
    byte[] ceiling = index.ceilingKey(key);
    check(ceiling);
    if (!Arrays.equals(key, ceiling)) {
      check(index.lowerKey(key));
    }
  }

  private void check(byte @Nullable [] key) throws IOException {
    if (key == null || key[0] == IndexKeys.FENCE || key[0] == IndexKeys.META) {
      return;
    }
    BlockKey block = IndexKeys.blockOf(key);
    long group = groupOf(block);
    if (!Arrays.equals(key, IndexKeys.block(block))
        && !Arrays.equals(key, IndexKeys.grouped(group, block))) {
      throw damaged();
    }
  }

  /** A head and a row both start with the group. Heads share pages, so they cost fewer seeks. */
  private long groupOf(BlockKey block) throws IOException {
    for (byte[] key : new byte[][] {IndexKeys.head(block), IndexKeys.block(block)}) {
      byte[] value = index.get(key);
      if (value != null) {
        return IndexValues.checked(key, value).getLong();
      }
    }
    throw damaged();
  }

  private static LmdbFile.Damaged damaged() {
    return new LmdbFile.Damaged("an entry of the index has a damaged key");
  }
}
