package dev.ashlar.volume.hosting;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.lease.Attachment;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/**
 * How far one attachment has written or read its log. A log only grows, so a shorter one has lost
 * writes, as in a recovery of the masters from older metadata. The client's cache then no longer
 * matches the volume. Thread-safe.
 */
final class SeenLog {
  private static final String LOST = "it has lost writes that its client knows of";

  private final Attachment attachment;
  private final CompletableFuture<String> revoked;
  private final AtomicLong bytes = new AtomicLong();

  SeenLog(Attachment attachment, CompletableFuture<String> revoked) {
    this.attachment = attachment;
    this.revoked = revoked;
  }

  long bytes() {
    return bytes.get();
  }

  void note(long durableBytes) {
    bytes.accumulateAndGet(durableBytes, Math::max);
  }

  /**
   * Fails if the log has become shorter.
   *
   * @param earlierBytes {@link #bytes} from before the masters were asked
   */
  void advance(long earlierBytes, long presentBytes) throws AshlarException {
    if (presentBytes < earlierBytes) {
      throw abandon();
    }
    note(presentBytes);
  }

  /** Ends the attachment, and returns the failure for the request that has noticed the loss. */
  AshlarException abandon() throws AshlarException {
    if (!revoked.isDone() && !Calls.attempt(attachment::abandon, ErrorCode.PERMISSION)) {
      // The masters are read-only until their state is accepted, and a newer one may yet be found.
      return new AshlarException(
          ErrorCode.RETRY, "The masters lack recent writes of the volume; see 'ashlar health'");
    }
    revoked.complete(LOST);
    return new AshlarException(
        ErrorCode.LEASE_LOST, "The volume is no longer served here: " + LOST);
  }
}
