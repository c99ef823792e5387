package dev.ashlar.volume.reclaim;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.attachment.Leases;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.FreeSpace;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.keeper.StoreKeeper;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.store.Store;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Gives the {@link StoreKeeper} its access to the cluster. It reports the free space and the
 * redundancy. It also moves a volume that no gateway has attached onto its new base, which the
 * volume's writer would otherwise do.
 */
record DetachedVolumes(Catalog catalog, Leases leases, VolumeCensus census)
    implements StoreKeeper.Cluster {
  static final long MEMORY_BYTES = 16 << 20;

  /** Enough for the log of a crashed gateway with the default memory. */
  static final long MAX_REPLAY_BYTES = 128 << 20;

  private static final Duration SLICE = Duration.ofSeconds(1);

  @Override
  public FreeSpace space(Policy policy) throws AshlarException {
    return catalog.gauge.measure(policy);
  }

  @Override
  public long reserveBytes(Policy policy) throws AshlarException {
    return catalog.gauge.reserveBytes(policy);
  }

  @Override
  public boolean isDegraded() throws AshlarException {
    return catalog.redundancy.isDegraded(Duration.ofSeconds(2).toNanos());
  }

  @Override
  public long lostChunks() {
    return catalog.redundancy.lostChunks();
  }

  @Override
  public StoreKeeper.Update update(VolumeReply.Volume volume) throws AshlarException {
    long inode = volume.row().log();
    BaseNotice notice = BaseNotice.of(volume.row().content()).orElse(null);
    LogHead head = LogHead.read(catalog.access(VolumeRef.of(volume.row()), inode));
    LogBase next =
        notice != null && notice.appliesTo(head.base(), head.bytes()) ? notice.base() : null;
    if (next == null && !hasObsoleteSegments(inode, head.base())) {
      return StoreKeeper.Update.DONE;
    }
    VolumeCensus.Entry entry = census.entry(inode);
    if (entry == null
        || !entry.isAbandoned(catalog.world.nanoTime())
        || entry.file.size() != head.bytes()) {
      return StoreKeeper.Update.WAITING;
    }
    VolumeConfig config =
        VolumeConfig.standard(
            catalog.world,
            reserveBytes(Policy.parse(entry.file.policy())),
            () -> MEMORY_BYTES,
            () -> {});
    try (PinnedLog trial = catalog.pin(entry.name, inode)) {
      var _ = Volume.openReadOnly(trial, config, MAX_REPLAY_BYTES);
    }
    try (LeasedLog log = leases.tryClean(entry.name, inode).orElse(null)) {
      if (log == null || log.size() != head.bytes()) {
        return StoreKeeper.Update.WAITING;
      }
      slice(log, config, next);
      return log.size() > head.bytes() ? StoreKeeper.Update.ADVANCED : StoreKeeper.Update.DONE;
    }
  }

  private void slice(LeasedLog log, VolumeConfig config, @Nullable LogBase next)
      throws AshlarException {
    Volume volume = Volume.open(log, config);
    if (next != null) {
      volume.layering().rebase(next);
    }
    Deadline deadline = new Deadline(catalog.world, SLICE);
    while (volume.layering().isForgetting() && !deadline.expired()) {
      var _ = volume.clean(true);
    }
    volume.checkpoint();
    log.endChunk();
  }

  /** The segment of the floor may have later writes. */
  private boolean hasObsoleteSegments(long inode, LogBase base) throws AshlarException {
    long end = base.floor() / Store.SEGMENT_BLOCKS * Store.SEGMENT_BLOCKS * BLOCK_BYTES;
    try (FileReader log = catalog.fs.reader(inode)) {
      return end > 0 && !log.dataRanges(0, end, 1).isEmpty();
    }
  }
}
