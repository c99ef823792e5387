package dev.ashlar.volume.lease;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.AttachmentCommand;
import java.time.Duration;

/** One writer's way to the lease of one log. Thread-safe. */
public interface LeaseSource {
  /** Long enough for a gateway to detach after its last client has disconnected. */
  Duration DETACH_WAIT = Duration.ofSeconds(4);

  /** Long enough for the lease of a dead gateway to expire, also across a master failover. */
  Duration TAKEOVER_WAIT = Duration.ofSeconds(35);

  /**
   * Makes one attempt. Fails with LEASE_LOST while another has the right to write, and with an
   * error for which {@link #isGone} holds if this writer can never have it.
   */
  Lease acquire(AttachmentCommand.Purpose purpose) throws AshlarException;

  /**
   * Whether a failure means that the log was removed or replaced, or that the attachment has ended.
   */
  static boolean isGone(AshlarException failure) {
    return failure.code() == ErrorCode.NOT_FOUND || failure.reason() == ErrorReason.TARGET_CHANGED;
  }

  /** Whether a later attempt may succeed. */
  static boolean isBusy(AshlarException failure) {
    return failure.code() == ErrorCode.LEASE_LOST && failure.reason() != ErrorReason.FENCED;
  }
}
