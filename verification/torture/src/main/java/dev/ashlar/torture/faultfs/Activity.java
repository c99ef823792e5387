package dev.ashlar.torture.faultfs;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the requests that a {@link FaultFs} has received since it was first mounted. Thread-safe.
 */
public final class Activity {
  private final AtomicLong writes = new AtomicLong();
  private final AtomicLong syncs = new AtomicLong();
  private final AtomicLong faults = new AtomicLong();
  private final AtomicLong failedSyncs = new AtomicLong();

  void write() {
    writes.incrementAndGet();
  }

  void sync() {
    syncs.incrementAndGet();
  }

  void fault() {
    faults.incrementAndGet();
  }

  void failedSync() {
    failedSyncs.incrementAndGet();
  }

  /** Write, truncate and fallocate requests. */
  public long writes() {
    return writes.get();
  }

  /** Syncs of files and directories, failed ones among them. */
  public long syncs() {
    return syncs.get();
  }

  /** Requests that a fault hit. */
  public long faults() {
    return faults.get();
  }

  /** Resets the count of failed syncs, after the process that saw them has exited. */
  public void forgetFailedSyncs() {
    failedSyncs.set(0);
  }

  /** Failed file syncs since the last reset. */
  public long failedSyncs() {
    return failedSyncs.get();
  }
}
