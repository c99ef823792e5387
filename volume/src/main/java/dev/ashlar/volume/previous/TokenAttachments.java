package dev.ashlar.volume.previous;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.Attachment;
import dev.ashlar.volume.lease.Holder;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Attaches the clients of one NBD gateway to logs without rows. Such a log has no fences, so time
 * stands in for them. Thread-safe.
 */
public final class TokenAttachments {
  /** Clients that arrive this soon after a forced detach are taken for the old ones. */
  private static final Duration RECONNECT_WINDOW = Duration.ofSeconds(30);

  /** By log. */
  private final Map<Long, Deadline> windows = new ConcurrentHashMap<>();

  public Attachment open(Holder gateway, VolumeRef name, long log, AttachmentRow.Terms terms)
      throws AshlarException {
    windows.values().removeIf(Deadline::expired);
    TokenAttachment attachment =
        new TokenAttachment(
            gateway,
            name,
            log,
            terms,
            null,
            () ->
                windows.putIfAbsent(log, new Deadline(gateway.catalog().world, RECONNECT_WINDOW)));
    if (windows.containsKey(log)) {
      attachment.refuse(
          new AshlarException(
              ErrorCode.LEASE_LOST,
              name.title()
                  + " was detached from this gateway by force. To write it again, use another gateway or connect again "
                  + RECONNECT_WINDOW.toSeconds()
                  + " seconds after the detach",
              ErrorReason.FENCED,
              ""));
    }
    return attachment;
  }
}
