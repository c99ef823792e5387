package dev.ashlar.client.internal.session;

import java.util.concurrent.atomic.LongAdder;

/** Event counters of one client. Thread-safe. */
public final class Counters {
  public final LongAdder blockReads = new LongAdder();
  public final LongAdder hedgedReads = new LongAdder();
  public final LongAdder decodedRanges = new LongAdder();
  public final LongAdder corruptBlocks = new LongAdder();
  public final LongAdder givenUpBlocks = new LongAdder();
  public final LongAdder restartedChunks = new LongAdder();

  /** Grows with each upload, and with each part of one that enough servers have received. */
  public final LongAdder uploads = new LongAdder();
}
