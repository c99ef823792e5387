package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.files.LossFinder;
import dev.ashlar.volume.log.RangeSet;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Looks for lost chunks in the files of one volume's store, while the cluster has any. It removes
 * the volume-cleaner job's own copies of logs, and leaves the data files (the lanes) and the index
 * to the sweeps. For one thread.
 */
final class LossRepair {
  private static final long SCAN_NS = Duration.ofSeconds(30).toNanos();

  /** A sweep takes many seconds to fail at a lost page, and all stores wait for it. */
  private static final long SWEEP_RETRY_NS = Duration.ofMinutes(10).toNanos();

  private final Catalog catalog;
  private final StoreHandle handle;
  private final Sweeper sweeper;
  private long scannedLosses;
  private long scannedNs;
  private @Nullable AshlarException sweepFailure;
  private long sweepFailedNs;

  LossRepair(Catalog catalog, StoreHandle handle, Sweeper sweeper) {
    this.catalog = catalog;
    this.handle = handle;
    this.sweeper = sweeper;
  }

  private long now() {
    return catalog.world.nanoTime();
  }

  /**
   * Call while no log is being absorbed.
   *
   * @param lostChunks the number in the whole cluster
   * @param waiting the tokens of frozen logs that are still to be absorbed
   */
  void run(long lostChunks, Set<Long> waiting) throws AshlarException {
    if (lostChunks == scannedLosses && (lostChunks == 0 || now() - scannedNs < SCAN_NS)) {
      return;
    }
    sweepFailure = lostChunks == scannedLosses ? sweepFailure : null;
    scannedLosses = lostChunks;
    scannedNs = now();

    Map<Integer, RangeSet> lanes = new HashMap<>();
    boolean index = false;
    for (VolumeReply.StoreFile file : List.copyOf(handle.files())) {
      RangeSet lost = LossFinder.known(catalog.fs, file.file().inode());
      if (!lost.isEmpty()) {
        switch (file.row().kind()) {
          case INDEX -> index = true;
          case LANE -> lanes.put((int) file.row().number(), lost);
          case LOG -> {
            if (!waiting.contains(
                file.row().number())) { // without it, the next log is compared with its base
              handle.open().remove(file.row().inode());
            }
          }
        }
      }
    }
    sweeper.lost.update(lanes, index);
    if (!sweeper.lost.isEmpty()) {
      sweeper.noteChange();
    }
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
