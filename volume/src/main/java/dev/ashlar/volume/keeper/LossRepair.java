package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.files.Inode;
import dev.ashlar.volume.files.LossFinder;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.store.StoreRoot;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Looks for lost chunks in the files of one volume's store, while the cluster has any. It rewrites
 * the empty logs of the snapshots whose data the store has absorbed, and removes the volume-cleaner
 * job's own copies of logs. It leaves the data files (the lanes) and the index to the sweeps, which
 * are the store's garbage collection. For one thread.
 */
final class LossRepair {
  private static final long SCAN_NS = Duration.ofSeconds(30).toNanos();

  /** A sweep takes many seconds to fail at a lost page, and all stores wait for it. */
  private static final long SWEEP_RETRY_NS = Duration.ofMinutes(10).toNanos();

  private final long store;
  private final Inventory inventory;
  private final Sweeper sweeper;
  private long scannedLosses;
  private long scannedNs;
  private @Nullable AshlarException sweepFailure;
  private long sweepFailedNs;

  LossRepair(long store, Inventory inventory, Sweeper sweeper) {
    this.store = store;
    this.inventory = inventory;
    this.sweeper = sweeper;
  }

  private long now() {
    return inventory.directory().world().nanoTime();
  }

  /**
   * Call while no log is being absorbed. Returns whether it has changed the directory.
   *
   * @param lostChunks the number in the whole cluster
   */
  boolean run(StoreReferences needs, long lostChunks) throws AshlarException {
    if (lostChunks == scannedLosses && (lostChunks == 0 || now() - scannedNs < SCAN_NS)) {
      return false;
    }
    sweepFailure = lostChunks == scannedLosses ? sweepFailure : null;
    scannedLosses = lostChunks;
    scannedNs = now();
    boolean changed = scanStore();
    for (String volume : needs.members()) {
      for (Inventory.Log log : inventory.logsOf(volume)) {
        if (log.role == Inventory.Role.SNAPSHOT
            && !log.isUnabsorbedSnapshot()
            && !lostBytes(log.file).isEmpty()) {
          changed |= rewriteStub(log, needs.root());
        }
      }
    }
    return changed;
  }

  private RangeSet lostBytes(Attr file) throws AshlarException {
    return LossFinder.known(inventory.directory().fs(), file.inode());
  }

  private boolean scanStore() throws AshlarException {
    Map<Integer, RangeSet> lanes = new HashMap<>();
    Set<Long> seen = new HashSet<>();
    boolean index = false;
    boolean changed = false;
    for (VolumeDirectory.Link link : inventory.links(store)) {
      RangeSet lost = seen.add(link.file().inode()) ? lostBytes(link.file()) : new RangeSet();
      if (!lost.isEmpty()) {
        switch (link.name().kind()) {
          case INDEX -> index = true;
          case DATA -> lanes.put((int) link.name().number(), lost);
          case LOG, STUB -> { // without it, the next log is compared with its base
            inventory.directory().unlink(link.name());
            changed = true;
          }
        }
      }
    }
    sweeper.lost.update(lanes, index);
    if (!sweeper.lost.isEmpty()) {
      sweeper.noteChange();
    }
    return changed;
  }

  /** The notice is no more trustworthy than a log, so it must name a state of this store. */
  private boolean rewriteStub(Inventory.Log log, StoreRoot root) throws AshlarException {
    VolumeDirectory directory = inventory.directory();
    BaseNotice notice =
        BaseNotice.readState(directory.fs(), new Inode(log.file.inode()), log.file.size())
            .orElse(null);
    if (notice == null
        || notice.base().store() != store
        || !root.keeps(notice.base().epoch())
        || notice.volumeBytes() > Volume.MAX_BYTES) {
      return false;
    }
    new SnapshotStub(directory, log, store)
        .write(notice.base().epoch(), notice.volumeBytes(), log.file.version());
    return true;
  }

  /** Does a step of a sweep. After a page was lost in both copies, it repeats that failure. */
  boolean sweep(Calls.Call<Boolean, AshlarException> step) throws AshlarException {
    if (sweepFailure != null && now() - sweepFailedNs < SWEEP_RETRY_NS) {
      throw sweepFailure;
    }
    try {
      return step.run();
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.DATA_LOST) {
        sweepFailure = e;
        sweepFailedNs = now();
      }
      throw e;
    }
  }
}
