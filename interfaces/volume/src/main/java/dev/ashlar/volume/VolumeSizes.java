package dev.ashlar.volume;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.internal.base.BaseImage;
import dev.ashlar.volume.internal.base.LogBase;
import dev.ashlar.volume.internal.files.LogHead;
import dev.ashlar.volume.internal.files.PinnedLog;
import dev.ashlar.volume.internal.files.PinnedStore;
import dev.ashlar.volume.internal.files.VolumeDirectory;
import dev.ashlar.volume.internal.store.Layering;
import dev.ashlar.volume.internal.store.StoreRoot;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.map.Extent;

/** Adds what a volume's store holds to the figures of its log. */
record VolumeSizes(Catalog catalog, VolumeName name) {
  /** The overlap of a longer log with its base is not looked up. The job soon absorbs it. */
  private static final long MAX_EXAMINED_BLOCKS = 16_384;

  /** The root of the store of a base; an empty one if the base has no data. */
  StoreRoot root(LogBase base) throws AshlarException {
    if (!base.hasData()) {
      return new StoreRoot();
    }
    VolumeDirectory directory = catalog.directoryWith(name);
    return PinnedStore.readRoot(directory, directory.links(name.volume(), base.store()));
  }

  /** The blocks that hold data, in the log or in its base. */
  long usedBlocks(PinnedLog log, Footer last, LogBase base, StoreRoot root) throws AshlarException {
    long inBase = root.state(base.epoch()).mappedBlocks();
    if (!base.hasData() || LogHead.isStub(log.size())) {
      return inBase + last.mappedBlocks();
    }
    long size = Math.ceilDiv(last.volumeBytes(), BLOCK_BYTES);
    if (last.logBlocks() > MAX_EXAMINED_BLOCKS) {
      return Math.min(size, inBase + last.mappedBlocks());
    }
    Layering layer =
        Volume.openReadOnly(
                log,
                VolumeConfig.standard(
                    catalog.world, 0, () -> Volumes.DEFAULT_MEMORY_BYTES, () -> {}))
            .layering();
    long used = inBase;
    for (long block = 0, end = Volume.MAX_BYTES / BLOCK_BYTES; block < end; ) {
      Extent extent = layer.lookup(block, end - block).from(base.floor());
      if (extent.position() != Extent.UNMAPPED) {
        used +=
            (extent.isMapped() ? extent.count() : 0)
                - allocated(layer.image(), block, extent.count());
      }
      block += extent.count();
    }
    return used;
  }

  private static long allocated(BaseImage image, long from, long count) throws AshlarException {
    long blocks = 0;
    for (long done = 0; done < count; ) {
      BaseImage.Run run = image.allocation(from + done, count - done);
      blocks += run.answer() ? run.blocks() : 0;
      done += run.blocks();
    }
    return blocks;
  }
}
