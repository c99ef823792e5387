package dev.ashlar.cli.internal.sync;

import java.util.concurrent.atomic.LongAdder;

/** What a sync has done. Directories count only as deleted or vanished. Thread-safe. */
public record Counts(
    LongAdder copied,
    LongAdder updated,
    LongAdder deleted,
    LongAdder unchanged,
    LongAdder vanished) {
  public Counts() {
    this(new LongAdder(), new LongAdder(), new LongAdder(), new LongAdder(), new LongAdder());
  }
}
