package dev.ashlar.volume.keeper;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.store.StoreRoot;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the writable log of one volume for the volume-cleaner job: how much of it the volume's
 * store has <i>absorbed</i> (taken over), and whether it is idle. It also tracks whether the writer
 * has followed the last {@link BaseNotice}, which tells it to read the absorbed part from the
 * store.
 */
final class WritableLog {
  /** A volume counts as idle when its log has not grown for this long. */
  private static final long IDLE_NS = Duration.ofSeconds(10).toNanos();

  /** A running writer takes a new base within about a second, so a late one is asked less often. */
  private static final long LATE_NS = Duration.ofSeconds(30).toNanos();

  private static final long MIN_BACKLOG_BYTES = 8 << 20;
  private static final int BACKLOG_DIVISOR = 32;

  final Inventory.Log log;
  private final Inventory inventory;
  private final AshlarFileSystem fs;
  private final World world;
  private @Nullable BaseNotice notice;
  private long noticeNs;
  private long checkedNs;

  /** The length of the log when it was last absorbed. */
  private long absorbedBytes;

  /** Whether the log may still have segments that its base makes obsolete. */
  private boolean untidy;

  WritableLog(Inventory inventory, Inventory.Log log) throws AshlarException {
    this.inventory = inventory;
    this.log = log;
    fs = inventory.directory().fs();
    world = inventory.directory().world();
    notice = BaseNotice.read(fs, log.file.inode()).orElse(null);
    noticeNs = world.nanoTime();
    absorbedBytes = log.base().floor() * BLOCK_BYTES;
    untidy = notice != null;
  }

  /** Whether the writer has still to take the base that it was told. */
  boolean isBehind() {
    return notice != null && notice.appliesTo(log.base(), Long.MAX_VALUE);
  }

  boolean isIdle() {
    return world.nanoTime() - log.grewNs >= IDLE_NS;
  }

  /** Whether the log records trims, so that it can take a base in this store. */
  boolean isPrepared(long store) {
    return log.base().store() == store;
  }

  /** Whether the log has grown since it was last absorbed. */
  boolean hasGrown() {
    return log.file.size() > absorbedBytes;
  }

  /**
   * @param storedBytes this volume's share of the store
   */
  boolean hasBacklog(long storedBytes, double freeShare) {
    long backlog = log.file.size() - absorbedBytes;
    double limit = storedBytes * Math.min(1.0 / BACKLOG_DIVISOR, freeShare / 8);
    return backlog > (isIdle() ? 0 : Math.max(MIN_BACKLOG_BYTES, limit));
  }

  /** Asks the writer to record trims from now on. */
  void prepare(long store) throws AshlarException {
    if (!isPrepared(store) && !(isBehind() && notice != null && notice.base().store() == store)) {
      tell(
          new BaseNotice(
              new LogBase(store, Epoch.EMPTY, 0), Epoch.EMPTY, 0, BaseNotice.Pressure.NONE));
    }
  }

  void noteAbsorbed(BaseNotice result) throws AshlarException {
    absorbedBytes = result.base().floor() * BLOCK_BYTES;
    if (!result.base().epoch().equals(result.from())) {
      tell(result.with(notice == null ? BaseNotice.Pressure.NONE : notice.pressure()));
    }
  }

  void setPressure(BaseNotice.Pressure pressure) throws AshlarException {
    BaseNotice last =
        notice != null
            ? notice
            : new BaseNotice(log.base(), log.base().epoch(), 0, BaseNotice.Pressure.NONE);
    if (last.pressure() != pressure) {
      write(last.with(pressure));
    }
  }

  private void tell(BaseNotice next) throws AshlarException {
    write(next);
    noticeNs = world.nanoTime();
    untidy = true;
  }

  private void write(BaseNotice next) throws AshlarException {
    fs.setxattr(log.file.inode(), BaseNotice.ATTRIBUTE, next.encode(), false, false);
    notice = next;
  }

  /** Applies the notice if the volume is detached, and learns whether its writer has otherwise. */
  void follow(StoreKeeper.Cluster cluster, StoreRoot root) throws AshlarException {
    long now = world.nanoTime();
    if ((!isBehind() && !untidy) || (isLate() && now - checkedNs < LATE_NS)) {
      return;
    }
    checkedNs = now;
    notice = BaseNotice.read(fs, log.file.inode()).orElse(null);
    if (!root.keeps(announcedEpoch())) { // it was copied with the log, or has waited for a rename
      fs.removexattr(log.file.inode(), BaseNotice.ATTRIBUTE);
      notice = null;
      absorbedBytes = log.base().floor() * BLOCK_BYTES;
    }
    StoreKeeper.Update update = cluster.update(log.name, log.file.inode());
    untidy = update != StoreKeeper.Update.DONE;
    noticeNs = update == StoreKeeper.Update.ADVANCED ? now : noticeNs;
    log.file = fs.getattr(log.file.inode());
    inventory.refresh(log);
  }

  /** The epoch that the writer is about to take. */
  Epoch announcedEpoch() {
    return notice != null && isBehind() ? notice.base().epoch() : Epoch.EMPTY;
  }

  /** Whether the job should look again soon. */
  boolean isAwaited() {
    return (isBehind() || untidy) && !isLate();
  }

  private boolean isLate() {
    return world.nanoTime() - noticeNs >= LATE_NS;
  }
}
