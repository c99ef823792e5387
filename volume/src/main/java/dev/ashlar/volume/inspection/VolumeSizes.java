package dev.ashlar.volume.inspection;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.map.Extent;
import dev.ashlar.volume.store.Layering;
import dev.ashlar.volume.store.StoreRoot;
import java.util.OptionalLong;

/**
 * Computes how many blocks a volume uses. They lie partly in the volume's log, and partly in the
 * store that it shares with its snapshots.
 */
record VolumeSizes(Catalog catalog) {
  /** The overlap of a longer log with its base is not looked up. The job soon absorbs it. */
  private static final long MAX_EXAMINED_BLOCKS = 16_384;

  /** A log keeps what its new base has absorbed until its writer has cleaned up. */
  private static final long MAX_EXAMINED_LOG_BLOCKS = 8 * MAX_EXAMINED_BLOCKS;

  /**
   * @param usedBlocks the blocks that hold data, in the log or in its base
   * @param exact false if overwritten and trimmed blocks of the base still count
   * @param changedBlocks the blocks in which the log differs from its base, if they were looked up
   */
  record Usage(long usedBlocks, boolean exact, OptionalLong changedBlocks) {}

  Usage usage(PinnedLog log, Footer last, LogBase base, StoreRoot root) throws AshlarException {
    long inBase = root.state(base.epoch()).mappedBlocks();
    if (!base.hasData() || LogHead.isStub(log.size())) {
      return new Usage(inBase + last.mappedBlocks(), true, OptionalLong.empty());
    }
    long size = Math.ceilDiv(last.volumeBytes(), BLOCK_BYTES);
    if (Math.min(last.logBlocks(), last.position() - base.floor()) > MAX_EXAMINED_BLOCKS
        || last.logBlocks() > MAX_EXAMINED_LOG_BLOCKS) {
      return new Usage(Math.min(size, inBase + last.mappedBlocks()), false, OptionalLong.empty());
    }
    Layering layer =
        Volume.openReadOnly(
                log, VolumeConfig.offline(catalog.world, VolumeConfig.DEFAULT_MEMORY_BYTES))
            .layering();
    long used = inBase;
    long changed = 0;
    for (long block = 0, end = Volume.MAX_BYTES / BLOCK_BYTES; block < end; ) {
      Extent extent = layer.lookup(block, end - block).from(base.floor());
      if (extent.position() != Extent.UNMAPPED) {
        long written = extent.isMapped() ? extent.count() : 0;
        long replaced = allocated(layer.image(), block, extent.count());
        used += written - replaced;
        changed += Math.max(written, replaced);
      }
      block += extent.count();
    }
    return new Usage(used, true, OptionalLong.of(changed));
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
