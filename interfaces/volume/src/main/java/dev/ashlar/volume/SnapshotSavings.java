package dev.ashlar.volume;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/** Estimates the bytes, before encoding, that removing one snapshot of a volume would free. */
record SnapshotSavings(Catalog catalog, PinnedLog volume, List<MasterReply.Entry> snapshots) {
  long of(MasterReply.Entry snapshot) throws AshlarException {
    return exclusiveBytes(snapshot.attr()) + releasedGarbage(snapshot);
  }

  /** The data that no other log refers to. */
  private long exclusiveBytes(Attr snapshot) throws AshlarException {
    AtomicLong bytes = new AtomicLong();
    LogExtents.forEach(
        catalog.fs,
        snapshot,
        0,
        snapshot.size(),
        (extent, chunk) -> bytes.addAndGet(chunk.shared() ? 0 : extent.length()));
    return bytes.get();
  }

  /** The garbage of the volume that the cleaner keeps only because of this snapshot. */
  private long releasedGarbage(MasterReply.Entry snapshot) throws AshlarException {
    long others =
        snapshots.stream()
            .filter(other -> !other.name().equals(snapshot.name()))
            .mapToLong(other -> other.attr().size())
            .max()
            .orElse(
                catalog
                    .attribute(volume.reader().attr().inode(), Catalog.ORIGIN_BYTES)
                    .map(Long::parseLong)
                    .orElse(0L));
    if (others >= snapshot.attr().size()) {
      return 0;
    }
    Volume state =
        Volume.openReadOnly(
            volume,
            VolumeConfig.standard(catalog.world, 0, () -> Volumes.DEFAULT_MEMORY_BYTES, () -> {}));
    state.markDetached();
    long released = state.reclaimableBytes(others) - state.reclaimableBytes(snapshot.attr().size());
    return released <= 0 || hasClone(snapshot.name()) ? 0 : released;
  }

  private boolean hasClone(String snapshot) throws AshlarException {
    for (MasterReply.Entry entry : catalog.entries("")) {
      if (!entry.name().contains("@")
          && catalog.attribute(entry.attr().inode(), Catalog.ORIGIN).orElse("").equals(snapshot)) {
        return true;
      }
    }
    return false;
  }
}
