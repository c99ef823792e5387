package dev.ashlar.client;

import dev.ashlar.client.internal.session.Counters;

/** Counters of one client since it was created. They only grow. Thread-safe. */
public final class ClientStats {
  private final Counters counters;

  /** Statistics that belong to no client and stay zero. */
  public ClientStats() {
    this(new Counters());
  }

  ClientStats(Counters counters) {
    this.counters = counters;
  }

  /** Reads that were sent to chunk servers. */
  public long blockReads() {
    return counters.blockReads.sum();
  }

  /** Reads that were sent to another server because the first was late. */
  public long hedgedReads() {
    return counters.hedgedReads.sum();
  }

  /** Ranges that were computed from parity because a block was lost, late or corrupt. */
  public long decodedRanges() {
    return counters.decodedRanges.sum();
  }

  /** Blocks received that did not match their checksums. */
  public long corruptBlocks() {
    return counters.corruptBlocks.sum();
  }

  /** Blocks that were left out of a new chunk because their server failed or was too slow. */
  public long givenUpBlocks() {
    return counters.givenUpBlocks.sum();
  }

  /** Chunks that were sent again to another placement group because too many servers failed. */
  public long restartedChunks() {
    return counters.restartedChunks.sum();
  }
}
