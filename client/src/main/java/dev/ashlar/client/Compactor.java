package dev.ashlar.client;

import dev.ashlar.client.internal.compact.Compaction;
import dev.ashlar.client.internal.compact.Reencoder;
import dev.ashlar.protocol.AshlarException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;

/**
 * Merges fragmented files, finishes policy changes, and empties mostly dead chunks and small packs.
 * Readers and writers are not disturbed, and clones keep sharing their data. The cluster runs one;
 * any client may run another. For one thread.
 */
public final class Compactor {
  /** The {@link ClientConfig#memoryBytes} that suffices for 32 blocks with the largest cells. */
  public static final long MEMORY_BYTES = 64 << 20;

  private final Compaction compaction;

  /** A compactor for a cluster. */
  public Compactor(AshlarFileSystem files) {
    this.compaction = new Compaction(files.services());
  }

  /**
   * Visits every candidate once. A failure does not stop the others, and is thrown at the end.
   *
   * @param proceed asked before each step; false ends the round
   * @return the number of files and chunks that were compacted
   */
  public int round(BooleanSupplier proceed) throws AshlarException {
    return compaction.round(proceed, false);
  }

  /** The number of files and chunks that all rounds have compacted, including failed rounds. */
  public long totalCompacted() {
    return compaction.totalCompacted();
  }

  /**
   * The files and chunks for which the last round has failed; the empty name is the whole round.
   */
  public Map<String, Exception> failures() {
    return compaction.failures();
  }

  /**
   * Re-encodes the data that got a narrower code while disks were absent, which {@link #round}
   * leaves alone. Fails while too few of them are back.
   */
  public int restorePolicies(BooleanSupplier proceed) throws AshlarException {
    return restorePolicies(proceed, 0, 1, false);
  }

  /**
   * Re-encodes one of {@code shares} disjoint parts of that data, so that several compactors can
   * work at once.
   *
   * @param share from 0 to {@code shares - 1}
   * @param useReserve whether the copies may use the space that disks reserve for compaction
   */
  public int restorePolicies(BooleanSupplier proceed, int share, int shares, boolean useReserve)
      throws AshlarException {
    Objects.checkIndex(share, shares);
    // Ids may rise in steps, so they are hashed first.
    compaction.limitNarrowRoundsTo(
        id -> ((id * 0x9E3779B97F4A7C15L) >>> 32) % shares == share, useReserve);
    return compaction.round(proceed, true);
  }

  /** Moves the data of files to the policy that they have got, and waits for that. */
  public static void finishReencoding(AshlarFileSystem files, List<Long> inodes, String policy)
      throws AshlarException {
    Reencoder.finish(files.services(), inodes, policy);
  }
}
