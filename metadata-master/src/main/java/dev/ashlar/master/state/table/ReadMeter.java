package dev.ashlar.master.state.table;

import dev.ashlar.protocol.ErrorCode;

/**
 * Counts the rows that directory walks read, to bound the work of one log entry. Walks report a
 * fixed figure per directory, because real counts change with each optimisation, and masters of
 * different releases must stop at the same item.
 */
public final class ReadMeter {
  /** The number of rows that cost one unit of {@link Changes#budget}. */
  static final int ROWS_PER_UNIT = 32;

  /** The hard limit, which bounds a single item that cannot be split over log entries. */
  public static final int MAX_ROWS_PER_UNIT = 8 * ROWS_PER_UNIT;

  private long limit = Long.MAX_VALUE;
  private long rows;
  private boolean enforced = true;

  /** Sets the limit for an entry with this budget, unless the entry replays without one. */
  void limitTo(int budget, boolean enforce) {
    enforced = enforce;
    limit = enforce ? (long) MAX_ROWS_PER_UNIT * budget : Long.MAX_VALUE;
  }

  /** A new meter for a search that may read as much as a whole entry with this budget. */
  public ReadMeter separate(int budget) {
    ReadMeter meter = new ReadMeter();
    meter.limitTo(budget, enforced);
    return meter;
  }

  public void count(int more) {
    rows += more;
  }

  public long rows() {
    return rows;
  }

  public boolean isExhausted() {
    return rows > limit;
  }

  /** Refuses the command once the limit is reached while checking a file's hard links. */
  public void requireWithinLimit() {
    if (isExhausted()) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "The file has too many names in deep directories to check them all: remove some");
    }
  }
}
