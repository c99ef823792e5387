package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.DamagedLog;
import dev.ashlar.volume.engine.Salvage;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.BaseSurvey;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.lease.LeaseSource;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.log.RangeSet;
import java.util.Optional;
import java.util.function.LongConsumer;

/** Gives up the lost data of a volume, and replaces the volume with the rest. */
record Salvager(Catalog catalog, Drafts drafts) {
  Optional<String> salvageJournal(VolumeRef name, long inode) throws AshlarException {
    return Calls.attempt(() -> catalog.pin(name, inode).close(), ErrorCode.DATA_LOST)
        ? Optional.empty()
        : Optional.of(catalog.fs.admin().salvageJournal(inode));
  }

  Optional<Salvage.Report> salvage(
      VolumeRef name, long inode, boolean keepLaterWrites, LongConsumer progress)
      throws AshlarException {
    try (LeasedLog old = drafts.leases().acquireUnused(name, inode, LeaseSource.DETACH_WAIT);
        PinnedLog source = catalog.pin(name, old.inode())) {
      RangeSet suspect = Salvage.survey(source, progress);
      DamagedLog damaged = new DamagedLog(source);
      RangeSet lostInBase =
          BaseSurvey.readAll(catalog.access(name, inode), damaged.base(), progress);
      long reserve = catalog.gauge.reserveBytes(Policy.parse(source.reader().attr().policy()));
      VolumeConfig config =
          VolumeConfig.standard(
              catalog.world, reserve, () -> VolumeConfig.DEFAULT_MEMORY_BYTES, () -> {});
      if (suspect.isEmpty()
          && (lostInBase.isEmpty()
              || Salvage.inspect(damaged, suspect, lostInBase, config).lost().isEmpty())) {
        return Optional.empty();
      }
      try (Drafts.Scope scope = new Drafts.Scope(drafts.copyOver(name, inode, damaged.base()));
          LeasedLog copy = drafts.leases().acquire(name, scope.draft())) {
        Salvage.Report report =
            Salvage.repair(source, copy, suspect, lostInBase, config, keepLaterWrites);
        copy.endChunk();
        scope.draft().publish(old, null, null);
        return Optional.of(report);
      }
    }
  }
}
