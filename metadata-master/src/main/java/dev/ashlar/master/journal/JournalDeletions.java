package dev.ashlar.master.journal;

import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;

/**
 * Deletes the records of ended journals, and thereby finds SSDs that hang long before their server
 * gives them up. A deletion waits in the same disk queue as the records. Thread-safe.
 */
final class JournalDeletions {
  /** A writer waits no longer for a record. */
  private static final long LATE_NS = 1_000_000_000L;

  /** One request to a disk. The result tells whether it succeeded. */
  interface Sender {
    CompletableFuture<Boolean> delete(long disk, long journal);
  }

  private final Sender sender;
  private final LongSupplier clockNs;

  /** By disk: when the first deletion after its last success was sent. */
  private final Map<Long, Long> waitingSinceNs = new TreeMap<>();

  /** By disk: a journal whose deletion has failed. */
  private final Map<Long, Long> failed = new TreeMap<>();

  JournalDeletions(Sender sender, LongSupplier clockNs) {
    this.sender = sender;
    this.clockNs = clockNs;
  }

  CompletableFuture<Boolean> delete(long disk, long journal) {
    synchronized (this) {
      waitingSinceNs.putIfAbsent(disk, clockNs.getAsLong());
    }
    return sender.delete(disk, journal).thenApply(deleted -> note(disk, journal, deleted));
  }

  private synchronized boolean note(long disk, long journal, boolean deleted) {
    if (deleted) {
      waitingSinceNs.remove(disk);
    } else {
      failed.put(disk, journal);
    }
    return deleted;
  }

  /** Repeats failed deletions, to learn when a disk answers again. Forgets all other disks. */
  void retry(LongPredicate watched) {
    Map<Long, Long> due;
    synchronized (this) {
      due = new TreeMap<>(failed);
      failed.clear();
    }
    due.forEach((disk, journal) -> {
      if (watched.test(disk)) {
        var _ = delete(disk, journal);
      } else {
        var _ = note(disk, journal, true);
      }
    });
  }

  boolean isLate(long disk) {
    return waitNs(disk) > LATE_NS;
  }

  synchronized long waitNs(long disk) {
    long nowNs = clockNs.getAsLong();
    return nowNs - waitingSinceNs.getOrDefault(disk, nowNs);
  }
}
