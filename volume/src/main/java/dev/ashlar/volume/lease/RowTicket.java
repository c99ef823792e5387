package dev.ashlar.volume.lease;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import java.util.Optional;
import java.util.Properties;

/**
 * The ticket of a mapping whose attachment is a row.
 *
 * @param subject see {@link AttachmentRow#subject}
 * @param attachment 0 if the mapping only reads, and so gets a new one with each gateway
 */
public record RowTicket(long subject, long log, AttachmentRow.Terms terms, long attachment)
    implements Ticket {
  public static Optional<Ticket> load(Properties record, AttachmentRow.Terms terms) {
    return Optional.ofNullable(record.getProperty("subject"))
        .map(subject ->
            new RowTicket(
                Long.parseLong(subject),
                Long.parseLong(record.getProperty("log")),
                terms,
                Long.parseLong(record.getProperty("attachmentId"))));
  }

  @Override
  public void save(Properties record) {
    record.setProperty("subject", Long.toString(subject));
    record.setProperty("log", Long.toString(log));
    record.setProperty("attachmentId", Long.toString(attachment));
  }

  @Override
  public boolean isValid(Catalog catalog, VolumeRef name, GatewayEndpoint gateway)
      throws AshlarException {
    return Calls.orElse(() -> catalog.get(name).inode() == log, false, ErrorCode.NOT_FOUND)
        && (attachment == 0
            || catalog.attachments(subject).stream()
                .anyMatch(each -> each.row().id() == attachment));
  }

  @Override
  public boolean isLatest(Catalog catalog) throws AshlarException {
    return catalog.attachments(subject).stream()
        .map(VolumeReply.Attachment::row)
        .noneMatch(
            other -> other.terms().mode() == AttachmentRow.Mode.MOVABLE && other.id() > attachment);
  }

  @Override
  public Attachment resume(Holder gateway, VolumeRef name) {
    return new RowAttachment(gateway, subject, log, terms, attachment);
  }
}
