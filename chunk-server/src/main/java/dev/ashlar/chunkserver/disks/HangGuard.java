package dev.ashlar.chunkserver.disks;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Keeps writers from waiting for a disk that hangs. The leader declares a hang within seconds,
 * because only it knows whether other disks do better. Without it, the server does so after {@code
 * --disk-hang}. Thread-safe.
 */
public final class HangGuard {
  private final long disk;

  /** The disk's queues bound their number. */
  @SuppressWarnings("UndefinedEquals") // futures are compared by identity
  private final Set<CompletableFuture<?>> waiting = new LinkedHashSet<>();

  private long stalledNs;
  private boolean overdue;
  private boolean hung;
  private boolean resting;

  HangGuard(long disk) {
    this.disk = disk;
  }

  /** Notes how long the oldest request has been at the disk. */
  void stalled(long ns, boolean isOverdue) {
    synchronized (this) {
      hung = isOverdue || (hung && ns >= stalledNs);
      stalledNs = ns;
      overdue = isOverdue;
    }
    releaseWriters();
  }

  /** Notes whether the disk may have spun down. */
  synchronized void resting(boolean isResting) {
    resting = isResting;
  }

  /** Notes the leader's verdict. */
  public void judged(boolean hangs) {
    synchronized (this) {
      hung = hangs || overdue;
    }
    releaseWriters();
  }

  private void releaseWriters() {
    List<CompletableFuture<?>> released;
    synchronized (this) {
      released = hung ? List.copyOf(waiting) : List.of();
    }
    released.forEach(answer -> answer.completeExceptionally(refusal()));
  }

  public synchronized boolean isHung() {
    return hung;
  }

  synchronized boolean isOverdue() {
    return overdue;
  }

  void requireResponsive() throws AshlarException {
    if (isHung()) {
      throw refusal();
    }
  }

  /** The result of a change, or an error if the disk hangs first. The change may still happen. */
  public <T> CompletableFuture<T> untilHung(CompletableFuture<T> result) {
    CompletableFuture<T> answer = result.copy();
    synchronized (this) {
      waiting.add(answer);
    }
    var _ = answer.whenComplete((_, _) -> forget(answer));
    return answer;
  }

  @SuppressWarnings("CollectionUndefinedEquality") // identity is meant
  private synchronized void forget(CompletableFuture<?> answer) {
    waiting.remove(answer);
  }

  /** Released clients take UNAVAILABLE for a failure of the whole server. */
  private AshlarException refusal() {
    return new AshlarException(ErrorCode.DATA_AWAY, "Disk " + DiskName.id(disk) + " " + describe());
  }

  synchronized String describe() {
    return "has not responded for " + TimeUnit.NANOSECONDS.toSeconds(stalledNs) + " s";
  }

  synchronized DiskCondition addTo(DiskCondition condition) {
    return condition.withStall(TimeUnit.NANOSECONDS.toMillis(stalledNs), overdue, resting);
  }
}
