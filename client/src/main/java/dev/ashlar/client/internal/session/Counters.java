package dev.ashlar.client.internal.session;

import java.util.concurrent.atomic.LongAdder;

/** Event counters of one client. Thread-safe. */
public record Counters(
    LongAdder blockReads,
    LongAdder hedgedReads,
    LongAdder decodedRanges,
    LongAdder corruptBlocks,
    LongAdder givenUpBlocks,
    LongAdder restartedChunks) {
  public Counters() {
    this(
        new LongAdder(),
        new LongAdder(),
        new LongAdder(),
        new LongAdder(),
        new LongAdder(),
        new LongAdder());
  }
}
