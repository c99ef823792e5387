package dev.ashlar.client;

import dev.ashlar.client.internal.session.Counters;

/** What happened in a client since it was connected. Thread-safe; the counters only grow. */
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
    return counters.blockReads().sum();
  }

  /** Of these, those that were sent to a further server because one was late. */
  public long hedgedReads() {
    return counters.hedgedReads().sum();
  }

  /** Ranges that were computed from parity because a block was lost, late or corrupt. */
  public long decodedRanges() {
    return counters.decodedRanges().sum();
  }

  /** Blocks received that did not match their checksums. */
  public long corruptBlocks() {
    return counters.corruptBlocks().sum();
  }

  /**
   * Blocks that were left out of a chunk because their server failed or was too slow while writing.
   */
  public long givenUpBlocks() {
    return counters.givenUpBlocks().sum();
  }

  /** Chunks that were sent again to other servers because too many of theirs failed. */
  public long restartedChunks() {
    return counters.restartedChunks().sum();
  }
}
