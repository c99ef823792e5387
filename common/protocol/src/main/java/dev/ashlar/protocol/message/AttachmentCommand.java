package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Commands that decide who uses and who writes a volume. */
public sealed interface AttachmentCommand extends Command.Extension {
  /**
   * Attaches a client. A mapping that may write is refused while the volume is in use, and an
   * exclusive one becomes the writer. Answered by {@link VolumeReply.Attachments} with the new row.
   *
   * @param log CONFLICT if the subject has another
   */
  @Tag(8720)
  @Needs(Privilege.READ_FILES)
  record Attach(
      long subject,
      long log,
      AttachmentRow.Terms terms,
      AttachmentRow.Gateway gateway,
      List<AttachmentRow.Connection> connections)
      implements AttachmentCommand {}

  /**
   * Replaces the gateway and the connections of an attachment. Without connections, it ends, unless
   * it is a mapping that may write. Fails with NOT_FOUND once it has ended. Answered by {@link
   * MasterReply.Done}.
   *
   * @param resumes whether the gateway takes the attachment over; otherwise it must have the same
   *     token. That ends an attachment from before a recovery of the masters
   * @param leaves whether the client has ended its writing in an orderly way
   */
  @Tag(8721)
  @Needs(Privilege.READ_FILES)
  record UpdateAttachment(
      long subject,
      long id,
      AttachmentRow.Gateway gateway,
      List<AttachmentRow.Connection> connections,
      boolean resumes,
      boolean leaves)
      implements AttachmentCommand {}

  /** Why a process asks for a lease. The order is the wire format: append only. */
  enum Purpose {
    WRITE,
    /** Like {@link #WRITE}, and no client that may write is to be connected. */
    WRITE_ALONE,
    /** It changes no content, and gives way to every other process. */
    CLEAN
  }

  /**
   * Acquires the write lease of a volume's log. Fails with LEASE_LOST while another has the right
   * to write. Answered by {@link MasterReply.Opened}.
   *
   * @param attachment 0 for a process that writes for itself
   * @param renews if not 0, an earlier lease of the sender, which must be the latest of the log
   * @param deadWriter the writer's attachment, if the sender knows that its gateway has died; else
   *     0
   */
  @Tag(8722)
  @Needs(Privilege.WRITE_FILES)
  record LeaseVolume(
      long volume,
      long log,
      long attachment,
      Purpose purpose,
      String process,
      long renews,
      long deadWriter)
      implements AttachmentCommand {}

  /**
   * Ends the lease and all attachments that may write, and fences the clients that wrote. Answered
   * by {@link VolumeReply.Fences} with the new fences.
   *
   * @param permit if not null, a name that is removed in the same step
   * @param onlyPermitted whether to end only the attachments that depend on the file of that name
   */
  @Tag(8723)
  @Needs(Privilege.WRITE_FILES)
  record FenceVolume(long volume, long log, Command.@Nullable Unlink permit, boolean onlyPermitted)
      implements AttachmentCommand {}

  /** Lets a fenced client write again. Answered by {@link MasterReply.Done}. */
  @Tag(8724)
  @Needs(Privilege.WRITE_FILES)
  record Unfence(long volume, String client) implements AttachmentCommand {}

  /**
   * Asks the mappings of a subject to end if nothing uses their devices. It grants nothing. Fails
   * with NOT_FOUND if there are none. Answered by {@link MasterReply.Done}.
   *
   * @param subject the root of a directory's snapshot stands for all logs in it
   */
  @Tag(8725)
  @Needs(Privilege.WRITE_FILES)
  record RecallMappings(long subject) implements AttachmentCommand {}

  /**
   * Asks the job for the grants of the sender's volumes in a store. Answered by {@link
   * MasterReply.Done}.
   */
  @Tag(8726)
  @Needs(Privilege.READ_FILES)
  record RequestGrants(long store) implements AttachmentCommand {}

  /**
   * Ends an attachment, if it still exists, and fences its clients, because the log has lost writes
   * that they know of. Answered by {@link MasterReply.Done}.
   */
  @Tag(8727)
  @Needs(Privilege.WRITE_FILES)
  record AbandonAttachment(long volume, long log, long id, List<String> clients)
      implements AttachmentCommand {}
}
