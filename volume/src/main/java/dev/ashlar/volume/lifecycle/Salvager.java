package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.UnfinishedLog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.DamagedLog;
import dev.ashlar.volume.engine.Salvage;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.files.BaseSurvey;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.lease.LeaseAcquirer;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.RangeSet;
import java.util.Optional;
import java.util.function.LongConsumer;

/** Gives up the lost data of a volume, and replaces the volume with the rest. */
record Salvager(Catalog catalog, LeaseAcquirer leases) {
  Optional<String> salvageJournal(VolumeRef name, long inode) throws AshlarException {
    return Calls.attempt(() -> catalog.pin(name, inode).close(), ErrorCode.DATA_LOST)
        ? Optional.empty()
        : Optional.of(catalog.fs.admin().salvageJournal(inode));
  }

  Optional<Salvage.Report> salvage(
      VolumeRef name, long inode, boolean keepLaterWrites, LongConsumer progress)
      throws AshlarException {
    try (LeasedLog old = leases.acquireUnused(name, inode, LeaseAcquirer.DETACH_WAIT);
        PinnedLog source = catalog.pin(name, old.inode())) {
      RangeSet suspect = Salvage.survey(source, progress);
      DamagedLog damaged = new DamagedLog(source);
      RangeSet lostInBase =
          BaseSurvey.readAll(catalog.volumeDirectory(), name.volume(), damaged.base(), progress);
      long reserve = catalog.gauge.reserveBytes(Policy.parse(source.reader().attr().policy()));
      VolumeConfig config =
          VolumeConfig.standard(
              catalog.world, reserve, () -> VolumeConfig.DEFAULT_MEMORY_BYTES, () -> {});
      if (suspect.isEmpty()
          && (lostInBase.isEmpty()
              || Salvage.inspect(damaged, suspect, lostInBase, config).lost().isEmpty())) {
        return Optional.empty();
      }
      try (UnfinishedLog file = new UnfinishedLog(catalog, name);
          LeasedLog copy =
              leases.acquireUnpublished(
                  name, new LogDerivation(catalog).copy(name, old.inode(), file))) {
        Salvage.Report report =
            Salvage.repair(source, copy, suspect, lostInBase, config, keepLaterWrites);
        new LogDerivation(catalog).passOn(old.inode(), copy.inode());
        if (damaged.base().hasData()) {
          BaseNotice.repeating(damaged.base(), Footer.readLast(copy).volumeBytes())
              .write(catalog.fs, copy.inode());
        }
        copy.endChunk();
        file.replace(name, old.guard(name));
        return Optional.of(report);
      }
    }
  }
}
