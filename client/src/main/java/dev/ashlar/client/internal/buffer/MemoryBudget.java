package dev.ashlar.client.internal.buffer;

/** Counts bytes against a bound. Thread-safe. */
public final class MemoryBudget {
  private final long limit;
  private long used;

  public MemoryBudget(long limit) {
    this.limit = limit;
  }

  /** Takes the bytes if they fit. */
  public synchronized boolean tryTake(long bytes) {
    if (used + bytes > limit) {
      return false;
    }
    used += bytes;
    return true;
  }

  /**
   * Takes the bytes even beyond the bound: for what must go on lest everybody waits for everybody.
   */
  public synchronized void take(long bytes) {
    used += bytes;
  }

  public synchronized void giveBack(long bytes) {
    used -= bytes;
  }

  public synchronized long used() {
    return used;
  }
}
