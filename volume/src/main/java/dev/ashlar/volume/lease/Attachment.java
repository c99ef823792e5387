package dev.ashlar.volume.lease;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AttachmentRow;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** The use of a volume or a snapshot by one client, as the cluster knows it. Thread-safe. */
public interface Attachment extends LeaseSource {
  /**
   * What the cluster says about an attachment.
   *
   * @param ended why it can no longer be served; null while it can
   * @param wanted whether another attachment waits for its turn to write
   * @param wroteLast whether no other has changed the content since its last write
   * @param leaseEpoch that of the latest lease of the log
   * @param timeline changes with each recovery of the masters; empty if the log has no row
   */
  record Standing(
      @Nullable String ended,
      boolean wanted,
      boolean wroteLast,
      long leaseEpoch,
      long requestedBytes,
      OptionalLong timeline) {
    public static Standing endedBy(String cause) {
      return new Standing(cause, false, false, 0, 0, OptionalLong.empty());
    }
  }

  /**
   * Stores the connections if they have changed, and restores a presence that has expired.
   * Otherwise it sends nothing.
   */
  void publish(List<AttachmentRow.Connection> connections) throws AshlarException;

  /** Asks the masters. For an attachment that may write. */
  Standing standing() throws AshlarException;

  /** Whether the next {@link #publish} must restore its presence. It sends nothing. */
  default boolean hasLapsed() {
    return false;
  }

  /**
   * Ends it for good, and fences its clients, because the log has lost writes that they know of.
   */
  default void abandon() throws AshlarException {}

  /** Counts the requests to end a mapping if nothing uses its device. */
  long recalls() throws AshlarException;

  /**
   * @param leaves whether the client has ended its writing in an orderly way
   */
  void close(boolean leaves);
}
