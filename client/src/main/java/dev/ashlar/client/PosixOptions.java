package dev.ashlar.client;

import dev.ashlar.protocol.message.PosixCommand;
import java.time.Duration;

/** Options of a {@link PosixFileSystem}; start from {@link #DEFAULT}. */
public final class PosixOptions {
  /** No grace period and no write-back. */
  public static final PosixOptions DEFAULT = new PosixOptions(Duration.ZERO, false);

  private final Duration grace;
  private final boolean writeBack;

  private PosixOptions(Duration grace, boolean writeBack) {
    this.grace = grace;
    this.writeBack = writeBack;
  }

  /**
   * Lets a client that is paused or cut off keep its buffered writes and locks for this long after
   * its lease has expired, except on files that another client wants. At most 50 minutes.
   */
  public PosixOptions withGrace(Duration period) {
    if (period.isNegative()
        || period.toSeconds() > PosixCommand.OpenClientLeaseWithGrace.MAX_SECONDS) {
      throw new IllegalArgumentException("A grace period must be 0 to 50 minutes, not " + period);
    }
    return new PosixOptions(period, writeBack);
  }

  /**
   * Queues the operations in directories that this client has created, and commits them in order
   * within a second. They are durable only after a sync. Other clients wait for them, and so never
   * see stale state. It has no effect for credentials with a uid.
   */
  public PosixOptions withWriteBack(boolean enabled) {
    return new PosixOptions(grace, enabled);
  }

  /** The period from {@link #withGrace}. */
  public Duration grace() {
    return grace;
  }

  /** The choice from {@link #withWriteBack}. */
  public boolean writeBack() {
    return writeBack;
  }
}
