package dev.ashlar.cli.sync;

import java.util.concurrent.atomic.LongAdder;

/**
 * Counts the entries that a sync has copied, updated, deleted or left unchanged, for its final
 * report. Directories count only as deleted or vanished. Thread-safe.
 */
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
