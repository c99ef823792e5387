package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.attachment.Leases;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import java.util.Comparator;
import java.util.List;

/**
 * Keeps removed volumes with their snapshots for as long as the {@link KeepPolicy} allows. Their
 * names are free at once. Thread-safe.
 */
public record KeptVolumes(Leases leases) {
  private static final String ACTION = "remove it";

  /** Removes an unused volume and keeps it. Fails, and changes nothing, if it cannot be kept. */
  public KeptVolume remove(VolumeRef name, long log, boolean withSnapshots) throws AshlarException {
    Catalog catalog = leases.catalog();
    if (!catalog.hasRows()) {
      throw KeepPolicy.refusal(
          ErrorCode.UNSUPPORTED_VERSION, name, "that needs 'ashlar upgrade'", ACTION);
    }
    new KeepPolicy(catalog).requireKeepable(name, catalog.requireSame(name, log), ACTION);
    return new KeptVolume(
        new Remover(leases).remove(name, log, VolumeCommand.Disposal.KEEP, withSnapshots));
  }

  /** The kept volumes that these credentials can bring back, oldest first. */
  public List<KeptVolume> list() throws AshlarException {
    return leases.catalog().rows().volumes().stream()
        .map(VolumeReply.Volume::row)
        .filter(row -> row.state() == VolumeRow.State.REMOVED)
        .map(KeptVolume::new)
        .sorted(Comparator.comparing(KeptVolume::removed))
        .toList();
  }

  /** Brings a volume back under a free name, with its snapshots and its schedule. */
  public void undelete(KeptVolume volume, VolumeRef name) throws AshlarException {
    name.requireVolume();
    var _ =
        leases
            .catalog()
            .change(
                new VolumeCommand.RenameVolume(
                    volume.row().id(), VolumeRow.State.REMOVED, volume.name(), name.volume()));
  }

  /** Frees the space of a kept volume now. */
  public void discard(KeptVolume volume) throws AshlarException {
    var _ =
        leases
            .catalog()
            .change(
                new VolumeCommand.RemoveVolume(
                    volume.row().id(), volume.row().log(), VolumeCommand.Disposal.DISCARD, true));
  }
}
