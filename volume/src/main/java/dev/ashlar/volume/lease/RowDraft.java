package dev.ashlar.volume.lease;

import dev.ashlar.client.Guard;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import org.jspecify.annotations.Nullable;

/** A draft that is a row of the masters. */
public record RowDraft(Holder holder, VolumeRow row) implements Draft {
  @Override
  public long log() {
    return row.log();
  }

  @Override
  public Lease acquire(AttachmentCommand.Purpose purpose) throws AshlarException {
    return new RowLeases(holder, row.id(), row.log(), 0).acquire(purpose);
  }

  @Override
  public void saveTransfer(VolumeRow.Transfer transfer) throws AshlarException {
    var _ = holder.catalog().change(new VolumeCommand.SaveTransfer(row.id(), transfer));
  }

  @Override
  public void publish(
      @Nullable LeasedLog replaced,
      VolumeCommand.@Nullable Keep keep,
      VolumeCommand.@Nullable Received received)
      throws AshlarException {
    Catalog catalog = holder.catalog();
    // Without the lease, the volume may have got writes that the command has not seen.
    Guard unchanged =
        replaced == null ? catalog.fs.guard() : replaced.guard(new VolumeRef(row.name(), ""));
    var _ =
        unchanged.call(() ->
            catalog.change(
                new VolumeCommand.PublishDraft(
                    row.id(), replaced == null ? 0 : replaced.inode(), keep, received)));
  }

  @Override
  public void discard() throws AshlarException {
    Catalog catalog = holder.catalog();
    if (catalog
        .row(row.id())
        .filter(now -> now.row().state() == VolumeRow.State.DRAFT)
        .isPresent()) {
      var _ =
          catalog
              .fs
              .guard()
              .attempt(() ->
                  catalog.change(
                      new VolumeCommand.RemoveVolume(
                          row.id(), row.log(), VolumeCommand.Disposal.DISCARD, true)));
    }
  }
}
