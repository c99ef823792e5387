package dev.ashlar.volume.lease;

import dev.ashlar.client.FileHandle;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.VolumeReply;

/**
 * Gets the lease of a log from the masters, which decide by the volume's row.
 *
 * @param attachment 0 for a process that writes for itself
 */
public record RowLeases(Holder holder, long volume, long log, long attachment)
    implements LeaseSource {
  @Override
  public Lease acquire(AttachmentCommand.Purpose purpose) throws AshlarException {
    try {
      return new Granted(this, purpose, open(purpose, 0, 0));
    } catch (AshlarException e) {
      long dead = e.reason() == ErrorReason.VOLUME_IN_USE ? deadWriter() : 0;
      if (dead == 0) {
        throw e;
      }
      return new Granted(this, purpose, open(purpose, 0, dead));
    }
  }

  private FileHandle open(AttachmentCommand.Purpose purpose, long renews, long deadWriter)
      throws AshlarException {
    return holder
        .catalog()
        .fs
        .internal()
        .open(
            new AttachmentCommand.LeaseVolume(
                volume, log, attachment, purpose, holder.process(), renews, deadWriter));
  }

  /** The writer's attachment if this gateway's dead predecessor has served it; otherwise 0. */
  private long deadWriter() throws AshlarException {
    VolumeReply.Volume row =
        holder.endpoint().isKnown() ? holder.catalog().row(volume).orElse(null) : null;
    return row == null
        ? 0
        : row.attachments().stream()
            .map(VolumeReply.Attachment::row)
            .filter(each ->
                each.id() == row.use().writer().attachment()
                    && holder.endpoint().isDeadPredecessor(each.gateway().endpoint()))
            .mapToLong(AttachmentRow::id)
            .findAny()
            .orElse(0);
  }

  private static final class Granted implements Lease {
    private final RowLeases source;
    private final AttachmentCommand.Purpose purpose;
    private volatile FileHandle handle;

    Granted(RowLeases source, AttachmentCommand.Purpose purpose, FileHandle handle) {
      this.source = source;
      this.purpose = purpose;
      this.handle = handle;
    }

    @Override
    public FileHandle handle() {
      return handle;
    }

    @Override
    public boolean renew() throws AshlarException {
      try {
        handle =
            source.open(purpose, source.holder().catalog().fs.internal().leaseEpoch(handle), 0);
        return true;
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.LEASE_LOST || LeaseSource.isGone(e)) {
          return false;
        }
        throw e;
      }
    }
  }
}
