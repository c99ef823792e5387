package dev.ashlar.volume.lease;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.recall.RecallRequests;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import java.util.regex.Pattern;

/**
 * Asks the writable mappings of a volume, or those of a snapshot, on any host, to remove themselves
 * if nothing uses their devices. A request is a new token in an extended attribute, which each
 * mapping watches.
 *
 * <p>A request grants nothing. Only the mapping's host can tell whether a device is in use, and the
 * requester still needs the lease, or the end of the snapshot's hold. Thread-safe.
 */
public final class Recall {
  private static final Pattern MAPPING_SOCKET =
      Pattern.compile("/ashlar-\\p{XDigit}+/private/nbd ");

  private final RecallRequests requests;

  public Recall(AshlarFileSystem fs, World world) {
    requests = new RecallRequests(fs, world);
  }

  /** The token of the latest request, or an empty text. NOT_FOUND if the log is gone. */
  public static String latest(AshlarFileSystem fs, long inode) throws AshlarException {
    return RecallRequests.latest(fs, inode);
  }

  /** Whether the description of a gateway is that of a mapping, on any host. */
  public static boolean isMapping(String gateway) {
    return MAPPING_SOCKET.matcher(gateway).find();
  }

  /** See {@link RecallRequests#request}. */
  public void request(long inode) throws AshlarException {
    requests.request(inode, "");
  }

  /** See {@link RecallRequests#pause}. */
  public boolean pause() {
    return requests.pause();
  }
}
