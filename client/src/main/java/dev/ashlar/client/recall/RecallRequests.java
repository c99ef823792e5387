package dev.ashlar.client.recall;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Publishes, repeats and times the requests with which one operation recalls unused mappings. A
 * request is a new token in an extended attribute, which the mappings watch. Thread-safe.
 */
public final class RecallRequests {
  static final String ATTRIBUTE = "system.volume.recall";

  /** How long the mappings get to notice a request and to disconnect. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** A mapping answers a request only once, and udev may just have had its device open. */
  private static final Duration REPEAT_INTERVAL = Duration.ofSeconds(2);

  /** Ends before the timeout, so that a command that has failed unmaps nothing afterwards. */
  private static final Duration REQUEST_PERIOD = Duration.ofSeconds(7);

  private final AshlarFileSystem fs;
  private final World world;
  private final Map<Long, Deadline> nextRequests = new ConcurrentHashMap<>();
  private volatile @Nullable Deadline timeout;
  private volatile @Nullable Deadline requestPeriod;

  public RecallRequests(AshlarFileSystem fs, World world) {
    this.fs = fs;
    this.world = world;
  }

  /** The token of the latest request, or an empty text. NOT_FOUND if the inode is gone. */
  public static String latest(AshlarFileSystem fs, long inode) throws AshlarException {
    return Calls.orElse(
        () -> new String(fs.getxattr(inode, ATTRIBUTE), UTF_8), "", ErrorCode.NO_ATTRIBUTE);
  }

  /**
   * Makes or repeats the request, unless the last one is recent. If the masters refuse it, as for a
   * locked snapshot, the caller's own operation reports the obstacle.
   *
   * @param suffix follows the token
   */
  public void request(long inode, String suffix) throws AshlarException {
    Deadline next = nextRequests.get(inode);
    Deadline period = requestPeriod;
    if (next != null && (!next.expired() || (period != null && period.expired()))) {
      return;
    }
    nextRequests.put(inode, new Deadline(world, REPEAT_INTERVAL));
    byte[] token = (Long.toHexString(world.secure().nextLong()) + suffix).getBytes(UTF_8);
    boolean stored =
        Calls.attempt(
            () -> fs.setxattr(inode, ATTRIBUTE, token, false, false),
            ErrorCode.PERMISSION,
            ErrorCode.NO_SPACE,
            ErrorCode.NOT_FOUND);
    if (stored && timeout == null) {
      timeout = new Deadline(world, TIMEOUT);
      requestPeriod = new Deadline(world, REQUEST_PERIOD);
    }
  }

  /**
   * Waits before the caller's next attempt. Returns false if no request was made, or if the
   * mappings have had their time. Only one thread may call this.
   */
  public boolean pause() {
    Deadline started = timeout;
    return started != null && started.pause();
  }
}
