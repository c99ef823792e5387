package dev.ashlar.cli.fsck;

import dev.ashlar.protocol.message.ExtentReply;
import java.util.List;

/**
 * The effect of lost chunks on a volume or snapshot.
 *
 * @param lost unreadable ranges, in offsets of the volume and not of its log
 * @param detail other consequences, or empty
 * @param accepted whether an admin has accepted all of its loss
 */
public record VolumeLoss(String name, List<Range> lost, String detail, boolean accepted) {
  public VolumeLoss(String name, List<Range> lost, String detail) {
    this(name, lost, detail, false);
  }

  /** The detail of a volume that has lost nothing that it needs. */
  public static final String OBSOLETE = "Only obsolete data is lost";

  /** Bytes of a volume. */
  public record Range(long offset, long length) {}

  /**
   * The effect of lost chunks in a file of the store that volumes share with their snapshots.
   *
   * @param volumes those that use the store
   * @param readers the logs in the same directory that may need these chunks
   * @param detail what has happened to the store
   */
  public record StoreLoss(List<String> volumes, List<String> readers, String detail) {}

  /** The lost ranges of each chunk, as offsets in it. It has none for a readable chunk. */
  @FunctionalInterface
  public interface LostChunks {
    List<ExtentReply.Range> of(long chunk);
  }

  /** Adds what has happened to the volume's store, if anything. */
  VolumeLoss plus(String store) {
    boolean replace = detail.isEmpty() || detail.equals(OBSOLETE);
    return store.isEmpty()
        ? this
        : new VolumeLoss(name, lost, replace ? store : detail + ". " + store);
  }
}
