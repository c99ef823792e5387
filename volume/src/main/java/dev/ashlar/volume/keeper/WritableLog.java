package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.VolumeUse;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.LogHead;
import java.time.Duration;

/**
 * Follows the log of one volume for the volume-cleaner job: whether it is idle, and whether its
 * writer has taken the base that was announced.
 */
final class WritableLog {
  /** A volume counts as idle when its log has not grown for this long. */
  private static final long IDLE_NS = Duration.ofSeconds(10).toNanos();

  /** A running writer takes a new base within about a second, so a late one is asked less often. */
  private static final long LATE_NS = Duration.ofSeconds(30).toNanos();

  private static final long MIN_BACKLOG_BYTES = 8 << 20;
  private static final int BACKLOG_DIVISOR = 32;

  final Inventory.Log log;
  private final Catalog catalog;
  private long announcedNs;
  private long checkedNs;
  private long checkedVersion = -1;

  /** Whether the log may still have segments that its base makes obsolete. */
  private boolean untidy;

  WritableLog(Catalog catalog, Inventory.Log log) {
    this.catalog = catalog;
    this.log = log;
    announcedNs = catalog.world.nanoTime();
    untidy = log.base().floor() > 0;
  }

  /** Whether the writer has still to take the base that it was told, as far as the masters know. */
  boolean isBehind() {
    return log.content.announced() != null && log.file.size() > 0;
  }

  boolean isIdle() {
    return catalog.world.nanoTime() - log.grewNs >= IDLE_NS;
  }

  /** Whether the log records trims, and can be given a further base. */
  boolean isReady() {
    return log.content.announced() == null && !log.content.baseUnknown() && log.file.size() > 0;
  }

  /** Whether the log has grown since it was last absorbed. */
  boolean hasGrown() {
    return log.file.size() > log.content.absorbedBytes();
  }

  /**
   * @param storedBytes this volume's share of the store
   */
  boolean hasBacklog(long storedBytes, double freeShare) {
    double limit = storedBytes * Math.min(1.0 / BACKLOG_DIVISOR, freeShare / 8);
    return log.file.size() - log.content.absorbedBytes()
        > (isIdle() ? 0 : Math.max(MIN_BACKLOG_BYTES, limit));
  }

  void noteAnnounced() {
    announcedNs = catalog.world.nanoTime();
  }

  void setPressure(VolumeUse.Pressure pressure) throws AshlarException {
    if (log.volume.use().pressure() != pressure) {
      var _ =
          catalog
              .fs
              .guard()
              .attempt(() -> catalog.run(new StoreCommand.SetPressure(log.volumeId(), pressure)));
    }
  }

  /** Gives a detached volume its new base, and tells the masters once the log has it. */
  void follow(StoreKeeper.Cluster cluster) throws AshlarException {
    long now = catalog.world.nanoTime();
    boolean unsettled = isBehind() || log.content.baseUnknown();
    if ((!unsettled && !untidy)
        || (isLate()
            && now - checkedNs < LATE_NS
            && (!unsettled || log.file.version() == checkedVersion))) {
      return;
    }
    checkedNs = now;
    checkedVersion = log.file.version();
    StoreKeeper.Update update = cluster.update(log.volume);
    untidy = update != StoreKeeper.Update.DONE;
    announcedNs = update == StoreKeeper.Update.ADVANCED ? now : announcedNs;
    if (unsettled) {
      LogState.Base present =
          LogHead.read(catalog.access(VolumeRef.of(log.volume.row()), log.file.inode()))
              .base()
              .toRow();
      if (log.content.baseUnknown()
          ? log.content.permits(present.store(), present.epoch())
          : present.equals(log.content.announced())) {
        // A log without data in its base may name no store yet.
        LogState.Base confirmed = present.store() == log.store() ? present : LogState.Base.NONE;
        catalog.run(new StoreCommand.ConfirmBase(log.file.inode(), confirmed));
        log.content = log.content.confirmed(confirmed);
        log.failure = null;
      }
    }
  }

  /** Whether the job should look again soon. */
  boolean isAwaited() {
    return (isBehind() || untidy) && !isLate();
  }

  private boolean isLate() {
    return catalog.world.nanoTime() - announcedNs >= LATE_NS;
  }
}
