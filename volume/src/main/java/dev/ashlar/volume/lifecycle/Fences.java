package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.previous.ForcedDetach;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Takes volumes from their clients, and lets fenced clients write again. Writes that were not
 * durable are lost. Thread-safe.
 */
public record Fences(Catalog catalog) {
  /**
   * Fences the writer of a volume, alive or not, and disconnects the clients that may write.
   * Returns those that are now fenced.
   */
  public List<String> detach(VolumeRef name, long log) throws AshlarException {
    name.requireVolume();
    VolumeReply.Volume volume = catalog.row(log).orElse(null);
    if (volume == null) {
      catalog.guard(name, log).run(() -> new ForcedDetach(catalog, name, log).run(null, 0));
      return List.of();
    }
    return catalog.guard(name, log).call(() -> fence(volume, log, null, false));
  }

  /**
   * Removes a symbolic link that stands for the right to a volume, and ends the attachments that
   * depend on it. That is one change, which fails with CONFLICT unless the link still has this
   * inode.
   *
   * @param all whether to {@link #detach} all other writers too
   */
  public void revoke(VolumeRef name, long log, Command.Unlink link, long linkInode, boolean all)
      throws AshlarException {
    VolumeReply.Volume volume = catalog.row(log).orElse(null);
    if (volume != null) {
      var _ =
          catalog
              .fs
              .guard()
              .named(link.parent(), link.name(), linkInode)
              .call(() -> fence(volume, log, link, !all));
    } else if (all) {
      new ForcedDetach(catalog, name, log).run(link, linkInode);
    } else {
      new ForcedDetach(catalog, name, log).revoke(link, linkInode);
    }
  }

  private List<String> fence(
      VolumeReply.Volume volume, long log, Command.@Nullable Unlink permit, boolean onlyPermitted)
      throws AshlarException {
    return catalog
        .submit(
            new AttachmentCommand.FenceVolume(volume.row().id(), log, permit, onlyPermitted),
            VolumeReply.Fences.class)
        .fences()
        .stream()
        .map(AttachmentRow.Fence::client)
        .toList();
  }

  /** Lets a fenced client write the volume again. */
  public void lift(VolumeRef name, String client) throws AshlarException {
    name.requireVolume();
    catalog.run(
        new AttachmentCommand.Unfence(
            catalog.requireRow(name, catalog.get(name).inode()).row().id(), client));
  }
}
