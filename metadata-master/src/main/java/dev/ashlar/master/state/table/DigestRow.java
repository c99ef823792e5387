package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.Policy;
import java.util.Arrays;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The block digests of a placement group, from feature level 3 on. Every change of a chunk row
 * updates them. They are also recomputed from the chunk rows, a page at a time; meanwhile, changes
 * below the cursor update the partial result too.
 *
 * @param complete covers all chunks; null until the first computation ends
 * @param computedNs the log time at which the last computation ended
 * @param partial covers the chunks below {@code cursor}; null between computations
 */
public record DigestRow(
    @Nullable Sums complete, long computedNs, @Nullable Sums partial, long cursor) {
  /**
   * Per block index, sums of {@link Checksums#digest} over the sets of {@link Rows.GroupCounts}.
   */
  public record Sums(long[] stored, long[] missing, long[] replaced) {
    public static Sums none(int width) {
      return new Sums(new long[width], new long[width], new long[width]);
    }

    /** Adds ({@code sign} 1) or removes (-1) a chunk, in place. */
    public void count(ChunkRow row, Policy policy, int sign) {
      long mask = Chunks.stored(row, policy);
      for (int i = 0; i < stored.length; i++) {
        if (Chunks.has(mask, i)) {
          long term =
              sign * Checksums.digest(new BlockKey(row.chunk(), row.version(), i), row.roots()[i]);
          stored[i] += term;
          missing[i] += Chunks.has(row.missing(), i) ? term : 0;
          replaced[i] += Chunks.has(row.onReplacement(), i) ? term : 0;
        }
      }
    }

    public boolean matches(Sums other) {
      return Arrays.equals(stored, other.stored)
          && Arrays.equals(missing, other.missing)
          && Arrays.equals(replaced, other.replaced);
    }
  }

  public static DigestRow computed(Sums sums, long nowNs) {
    return new DigestRow(sums, nowNs, null, 0);
  }

  /** Returns null for a group of an earlier level whose first computation has not begun. */
  public static @Nullable DigestRow read(Tables t, long group) {
    return t.get(DigestRow.class, Table.GROUP_DIGESTS.key(group));
  }

  void count(ChunkRow row, Policy policy, int sign) {
    if (complete != null) {
      complete.count(row, policy, sign);
    }
    if (partial != null && row.chunk() < cursor) {
      partial.count(row, policy, sign);
    }
  }

  /** Empties one of the sets of a block index. */
  void clear(Function<Sums, long[]> set, int index) {
    if (complete != null) {
      set.apply(complete)[index] = 0;
    }
    if (partial != null) {
      set.apply(partial)[index] = 0;
    }
  }
}
