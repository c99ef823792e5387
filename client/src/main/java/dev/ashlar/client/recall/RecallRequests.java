package dev.ashlar.client.recall;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.MasterReply;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Sends, repeats and times the requests with which one operation recalls unused mappings. For one
 * thread.
 */
public final class RecallRequests {
  /** How long the mappings get to notice a request and to disconnect. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** A mapping answers a request only once, and udev may just have had its device open. */
  private static final Duration REPEAT_INTERVAL = Duration.ofSeconds(2);

  /** Ends before the timeout, so that a command that has failed unmaps nothing afterwards. */
  private static final Duration REQUEST_PERIOD = Duration.ofSeconds(7);

  private final AshlarFileSystem fs;
  private final World world;
  private final Map<Long, Deadline> nextRequests = new HashMap<>();
  private @Nullable Deadline timeout;
  private @Nullable Deadline requestPeriod;

  public RecallRequests(AshlarFileSystem fs, World world) {
    this.fs = fs;
    this.world = world;
  }

  /**
   * Makes or repeats the request, unless the last one is recent. If the masters refuse it, the
   * caller's own operation reports the obstacle.
   *
   * @param subject see {@link AttachmentCommand.RecallMappings}
   */
  public void request(long subject) throws AshlarException {
    Deadline next = nextRequests.get(subject);
    if (next != null && (!next.expired() || (requestPeriod != null && requestPeriod.expired()))) {
      return;
    }
    nextRequests.put(subject, new Deadline(world, REPEAT_INTERVAL));
    boolean sent =
        Calls.attempt(
            () ->
                fs.internal()
                    .commandChannel()
                    .submit(new AttachmentCommand.RecallMappings(subject), MasterReply.Done.class),
            ErrorCode.PERMISSION,
            ErrorCode.NOT_FOUND,
            ErrorCode.UNSUPPORTED_VERSION);
    if (sent && timeout == null) {
      timeout = new Deadline(world, TIMEOUT);
      requestPeriod = new Deadline(world, REQUEST_PERIOD);
    }
  }

  /** Whether a request has reached a mapping. */
  public boolean hasRecalled() {
    return timeout != null;
  }

  /**
   * Waits before the caller's next attempt. Returns false if no mapping was recalled, or if they
   * have had their time.
   */
  public boolean pause() {
    return timeout != null && timeout.pause();
  }
}
