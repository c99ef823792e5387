package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.protocol.Policy;
import org.jspecify.annotations.Nullable;

/** A mutable copy of a group's {@link GroupCounts} and {@link DigestRow}, for one command. */
public final class Counts {
  private long chunks;
  private long bytes;
  private final long[] stored;
  private final long[] missing;
  private final long[] replaced;
  private final @Nullable DigestRow digests;

  public Counts(GroupCounts from, @Nullable DigestRow digests) {
    this.digests = digests;
    chunks = from.chunks();
    bytes = from.bytes();
    stored = from.stored().clone();
    missing = from.missing().clone();
    replaced = from.replaced().clone();
  }

  public static GroupCounts none(int width) {
    return new GroupCounts(0, 0, new long[width], new long[width], new long[width]);
  }

  /** Adds ({@code sign} 1) or removes (-1) a chunk. */
  public void count(ChunkRow row, Policy policy, int sign) {
    if (digests != null) {
      digests.count(row, policy, sign);
    }
    chunks += sign;
    bytes += sign * row.storedLength();
    long mask = Chunks.stored(row, policy);
    for (int i = 0; i < stored.length; i++) {
      stored[i] += Chunks.has(mask, i) ? sign : 0;
      missing[i] += Chunks.has(mask & row.missing(), i) ? sign : 0;
      replaced[i] += Chunks.has(mask & row.onReplacement(), i) ? sign : 0;
    }
  }

  /** Records that the replacement of a slot ended with every block on the member. */
  public void settled(int index) {
    missing[index] = 0;
    if (digests != null) {
      digests.clear(DigestRow.Sums::missing, index);
    }
    dropped(index);
  }

  /** Records that the replacement of a slot was dropped. */
  public void dropped(int index) {
    replaced[index] = 0;
    if (digests != null) {
      digests.clear(DigestRow.Sums::replaced, index);
    }
  }

  @Nullable DigestRow digests() {
    return digests;
  }

  public GroupCounts row() {
    return new GroupCounts(chunks, bytes, stored.clone(), missing.clone(), replaced.clone());
  }
}
