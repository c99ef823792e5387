package dev.ashlar.volume.catalog;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeUse;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.migration.OldAttributes;
import java.util.Optional;

/**
 * What the writer of a volume's log follows.
 *
 * @param leaseEpoch that of the present lease; 0 if there is none, or if it is unknown
 * @param storeVersion changes whenever the job commits to the volume's store
 * @param frozenBytes the length of the longest snapshot that shares the log
 * @param clonedBytes how much of the log other volumes may share
 * @param absorbs whether the job absorbs the snapshots
 */
public record LogStatus(
    long leaseEpoch,
    String policy,
    long requestedBytes,
    Optional<BaseNotice> notice,
    VolumeUse.Pressure pressure,
    long storeVersion,
    long frozenBytes,
    long clonedBytes,
    boolean absorbs) {
  public static LogStatus of(VolumeReply.Volume volume) {
    VolumeRow row = volume.row();
    return new LogStatus(
        volume.leaseHost() == null ? 0 : volume.use().lease().epoch(),
        volume.log().policy(),
        row.settings().requestedBytes(),
        BaseNotice.of(row.content()),
        volume.use().pressure(),
        volume.storeVersion(),
        volume.frozenBytes(),
        row.content().sharedBytes(),
        true);
  }

  /** Fails with NOT_FOUND if the log is gone. */
  public static LogStatus read(Catalog catalog, VolumeRef name, long log) throws AshlarException {
    Optional<VolumeReply.Volume> row = catalog.row(log);
    if (row.isPresent()) {
      return of(row.get());
    }
    String policy =
        new String(
            catalog.fs.getxattr(log, "ashlar.policy"),
            UTF_8); // unlike a stat, this folds no journal
    OldAttributes old = new OldAttributes(catalog.fs, log);
    long frozenBytes =
        catalog.entries(name + "@").stream()
            .filter(entry ->
                !VolumeFiles.isReserved(entry.name()) && !LogHead.isStub(entry.attr().size()))
            .mapToLong(entry -> entry.attr().size())
            .max()
            .orElse(0);
    return new LogStatus(
        0,
        policy,
        old.settings().requestedBytes(),
        Optional.empty(),
        VolumeUse.Pressure.NONE,
        0,
        frozenBytes,
        old.clonedBytes().orElse(0L),
        false);
  }
}
