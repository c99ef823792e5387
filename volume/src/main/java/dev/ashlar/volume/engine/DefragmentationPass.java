package dev.ashlar.volume.engine;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.storage.WriteTuning;
import dev.ashlar.volume.log.LogPosition;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * One volume's defragmentation: decides when a pass is due, and keeps its place. A pass rewrites
 * the fragmented ranges in order. Then it cleans until the log has no more garbage than before, or
 * the next snapshot would keep the old copies. For one thread.
 */
public final class DefragmentationPass {
  /** A volume must have been idle for this long. */
  public static final long QUIET_NS = Duration.ofSeconds(10).toNanos();

  /**
   * A pass is due when others have appended this fraction of the volume's size, and as much as the
   * last pass did. Otherwise a trickle of writes would be multiplied a hundredfold.
   */
  private static final int GROWTH_DIVISOR = 64;

  /** It is also due after this time, because snapshots may have gone or space may be free. */
  private static final long INTERVAL_NS = Duration.ofDays(1).toNanos();

  /** A pass cleans at most so many times the bytes that it has rewritten. */
  private static final int MAX_CLEANING_FACTOR = 8;

  /** A volume that is never idle rests this many times as long. */
  private static final int BUSY_WEIGHT = 4;

  /** So many failures end a pass. A lost chunk of the log may have blocks of every range. */
  private static final int MAX_FAILURES = 3;

  private static final long STRIDE_BYTES = 1L << 30;
  private static final long MAX_SEARCH_NS = 1_000_000_000;

  private final LongSupplier clockNs;
  private final DefragmentationBudget budget;
  private boolean running;
  private long offset;
  private long startNs;
  private long startLogBytes;
  private int failures;
  private long rewrittenBytes;

  /** The growth of the log during the pass, as far as the pass can have caused it. */
  private long appendedBytes;

  /** When the volume was last idle between two passes. */
  private long idleNs;

  private int weight = 1;

  /** The garbage before the first rewrite, and the cleaning that the rewrites allow, in bytes. */
  private long startGarbage;

  private long cleaningCredit;

  /** The garbage at the last search, and before the last step of the final cleaning. */
  private long garbage;

  private long uncleanedGarbage;

  public DefragmentationPass(LongSupplier clockNs, DefragmentationBudget budget) {
    this.clockNs = clockNs;
    this.budget = budget;
    idleNs = clockNs.getAsLong();
    startNs = idleNs - INTERVAL_NS;
  }

  public boolean isRunning() {
    return running;
  }

  /** Whether it may work now. It works under load only if a day's idle time has not sufficed. */
  public boolean mayWork(boolean idle) {
    idleNs = idle && !running ? clockNs.getAsLong() : idleNs;
    weight = idle ? 1 : BUSY_WEIGHT;
    return idle || clockNs.getAsLong() - idleNs >= INTERVAL_NS;
  }

  /** Returns whether a pass has started now. */
  public boolean startIfDue(long logBytes, long volumeBytes) {
    boolean due =
        !running
            && WriteTuning.DEFRAGMENTATION.isOn()
            && (clockNs.getAsLong() - startNs >= INTERVAL_NS
                || logBytes - startLogBytes - appendedBytes
                    > Math.max(appendedBytes, volumeBytes / GROWTH_DIVISOR));
    if (due) {
      running = true;
      offset = 0;
      failures = 0;
      rewrittenBytes = 0;
      cleaningCredit = 0;
      uncleanedGarbage = 0;
      startNs = clockNs.getAsLong();
      startLogBytes = logBytes;
    }
    return due;
  }

  /** Advances for a moment if the budget allows, and returns whether it has found work. */
  public boolean search(Volume volume, long sharedLogBytes) throws AshlarException {
    if (!running || !budget.isAvailable()) {
      return false;
    }
    long beganNs = clockNs.getAsLong();
    appendedBytes =
        Math.min(volume.logBytes() - startLogBytes, (2 + MAX_CLEANING_FACTOR) * rewrittenBytes);
    garbage = volume.cleanableBytes(sharedLogBytes);
    startGarbage = rewrittenBytes == 0 ? garbage : startGarbage;
    while (offset < volume.size() && clockNs.getAsLong() - beganNs < MAX_SEARCH_NS) {
      long from = offset;
      long to = from + STRIDE_BYTES;
      offset = to; // a failure skips the range
      offset = volume.nextFragmented(from, to, LogPosition.atByte(sharedLogBytes));
      if (offset < to) {
        return true; // the rewrite must not have to wait
      }
    }
    boolean cleans =
        offset >= volume.size()
            && cleaningCredit > 0
            && garbage > startGarbage
            && garbage != uncleanedGarbage;
    running = cleans || offset < volume.size();
    if (!cleans) {
      budget.charge(beganNs, weight);
    }
    return cleans;
  }

  /**
   * Rewrites one buffer of fragments or cleans one segment, if the budget allows.
   *
   * @param proceed is asked between the steps
   */
  public void work(Volume volume, Calls.Call<Boolean, AshlarException> proceed)
      throws AshlarException {
    ByteBuffer buffer = budget.tryAcquire();
    if (buffer == null) {
      return;
    }
    long beganNs = clockNs.getAsLong();
    int startWeight = weight;
    try {
      if (offset < volume.size()) {
        rewrite(volume, buffer, proceed);
      } else {
        uncleanedGarbage = garbage;
        cleaningCredit -= volume.cleanOneSegment();
        while (volume.isCopying() && proceed.run()) {
          var _ = volume.clean(true);
        }
      }
      volume.flush();
    } catch (AshlarException e) {
      running = e.code() == ErrorCode.LEASE_LOST || ++failures < MAX_FAILURES;
      throw e;
    } finally {
      budget.charge(beganNs, startWeight);
      budget.release();
    }
  }

  private void rewrite(
      Volume volume, ByteBuffer buffer, Calls.Call<Boolean, AshlarException> proceed)
      throws AshlarException {
    long before = volume.defragmentedBytes();
    try {
      offset =
          volume.defragment(
              offset, offset + STRIDE_BYTES, LogPosition.atByte(startLogBytes), buffer, proceed);
    } catch (AshlarException e) {
      offset += e.code() == ErrorCode.LEASE_LOST ? 0 : buffer.capacity() >> 20 << 20;
      throw e;
    }
    long rewritten = volume.defragmentedBytes() - before;
    rewrittenBytes += rewritten;
    cleaningCredit += MAX_CLEANING_FACTOR * rewritten;
    WriteTuning.DEFRAGMENTATION.count(rewritten);
  }

  /** Charges cleaning that began at this time, because a pass causes most of it. */
  public void noteCleaned(long beganNs) {
    if (running) {
      budget.charge(beganNs, 1);
    }
  }
}
