package dev.ashlar.protocol.message;

import java.util.List;

/**
 * The use of a volume or a snapshot by one client. Fields may only be appended.
 *
 * @param id higher for a later attachment
 * @param subject the id of the volume or the snapshot, or the inode of a log in a directory's
 *     snapshot
 * @param holder the name of the credentials that made it; empty in a cluster without any
 * @param recalls counts the requests to end a mapping if nothing uses its device
 * @param wanted whether another shared attachment waits for the lease
 * @param timeline the {@link VolumeReply.Volume#timeline} when its gateway last stored it
 */
public record AttachmentRow(
    long id,
    long subject,
    Terms terms,
    String holder,
    Gateway gateway,
    List<Connection> connections,
    long recalls,
    boolean wanted,
    long timeline) {
  public static final int MAX_CONNECTIONS = 256;

  /** The order is the stored format: append only. */
  public enum Mode {
    READ,
    EXCLUSIVE,
    /** Its first write ends the earlier attachments of this mode. */
    MOVABLE,
    /** It writes in turns with the other attachments of this mode. */
    SHARED
  }

  /**
   * @param mapping whether the client is a block device. Its cache excludes other writers before it
   *     has written, and its attachment outlives its gateway
   * @param permit the inode of a file whose removal ends the attachment; 0 for none
   */
  public record Terms(Mode mode, boolean mapping, long permit) {
    public boolean writes() {
      return mode != Mode.READ;
    }

    /** Follows the address of a mapping that admits others, in the list of a volume's clients. */
    public String suffix() {
      return !mapping || !writes() || mode == Mode.EXCLUSIVE
          ? ""
          : mode == Mode.SHARED ? " (shared)" : " (movable)";
    }

    /** Whether attachments with these and the other terms may exist side by side. */
    public boolean admits(Terms other) {
      return mode == other.mode && mode != Mode.EXCLUSIVE;
    }
  }

  /**
   * The process that serves an attachment.
   *
   * @param endpoint lets its successor at the same socket recognise that it has died; may be empty
   * @param clientLease the attachment is present while this lease lasts; 0 for none
   * @param token a random number, which tells it from another process with the same attachment
   */
  public record Gateway(String process, String endpoint, long clientLease, long token) {}

  /**
   * @param client what a fence names; empty for a mapping
   * @param address describes it for operators
   */
  public record Connection(String client, String address, long sinceMs) {}

  /** A client that must not write a volume. */
  public record Fence(String client, long timeMs) {}

  /** The clients that can be fenced. */
  public List<String> clients() {
    return connections.stream()
        .map(Connection::client)
        .filter(each -> !each.isEmpty())
        .distinct()
        .toList();
  }

  public AttachmentRow servedBy(Gateway next, List<Connection> present, long presentTimeline) {
    return new AttachmentRow(
        id, subject, terms, holder, next, present, recalls, wanted, presentTimeline);
  }

  public AttachmentRow recalled() {
    return new AttachmentRow(
        id, subject, terms, holder, gateway, connections, recalls + 1, wanted, timeline);
  }

  public AttachmentRow withWanted(boolean next) {
    return new AttachmentRow(
        id, subject, terms, holder, gateway, connections, recalls, next, timeline);
  }
}
