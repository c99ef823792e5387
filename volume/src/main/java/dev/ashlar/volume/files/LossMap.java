package dev.ashlar.volume.files;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.volume.engine.DamagedLog;
import dev.ashlar.volume.engine.Salvage;
import dev.ashlar.volume.engine.SalvagedMap;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.map.Extent;
import dev.ashlar.volume.store.EpochWalk;
import dev.ashlar.volume.store.Version;
import java.util.List;
import java.util.function.Consumer;

/**
 * Maps the lost bytes of a log and of its store to offsets of the volume. It reads the block map
 * and the index, but no data.
 */
public final class LossMap {
  private final SalvagedMap map;
  private final long size;

  private final Consumer<LostPiece> pieces;
  private final RangeSet lost = new RangeSet();

  private LossMap(SalvagedMap map, Consumer<LostPiece> pieces) throws AshlarException {
    this.map = map;

    this.pieces = pieces;
    size = map.size();
  }

  /**
   * Returns the lost blocks of a volume.
   *
   * @param pieces receives the lost bytes of chunks that it shows, with their offsets in it
   */
  public static Salvage.Report find(
      StoreAccess access,
      PinnedLog log,
      VolumeConfig config,
      LossFinder finder,
      Consumer<LostPiece> pieces)
      throws AshlarException {
    DamagedLog damaged = new DamagedLog(log);
    LossMap losses = new LossMap(new SalvagedMap(damaged, config), pieces);
    losses.searchLog(finder.in(log.reader().attr()));
    if (damaged.base().hasData()) {
      try (PinnedStore store = PinnedStore.open(access, damaged.base())) {
        StoreDamage damage = finder.in(store);
        EpochWalk.run(
            store.index(),
            store.root(),
            damaged.base().epoch(),
            damage.blocks(),
            losses.new BaseSearch(damage));
      }
    }
    return new Salvage.Report(losses.map.damage(), losses.lost.ranges());
  }

  private void searchLog(LostExtents inLog) throws AshlarException {
    long blocks = Math.ceilDiv(size, BLOCK_BYTES);
    for (long block = 0; block < blocks; ) {
      Extent extent = map.lookup(block, blocks - block);
      if (extent.isMapped() && map.isPunched(extent)) {
        addBlocks(block, block + extent.count());
      } else if (extent.isMapped()) {
        add(
            inLog,
            extent.position() * BLOCK_BYTES,
            new RangeSet.Range(block, block + extent.count()));
      }
      block += extent.count();
    }
  }

  /** Adds the losses of some blocks of the volume, which begin at an offset of a file. */
  private void add(LostExtents file, long fileOffset, RangeSet.Range blocks) {
    long offset = blocks.start() * BLOCK_BYTES;
    long length = Math.min(size, blocks.end() * BLOCK_BYTES) - offset;
    for (LostPiece inFile : file.within(fileOffset, fileOffset + length)) {
      LostPiece piece = inFile.movedBy(offset - fileOffset);
      pieces.accept(piece);
      addBlocks(piece.offset() / BLOCK_BYTES, Math.ceilDiv(piece.end(), BLOCK_BYTES));
    }
  }

  private void addBlocks(long from, long to) {
    lost.add(from * BLOCK_BYTES, Math.min(size, to * BLOCK_BYTES));
  }

  /** The blocks of a range that the log leaves to its base. */
  private List<RangeSet.Range> inBase(long from, long to) throws AshlarException {
    RangeSet blocks = new RangeSet();
    long end = Math.min(to, Math.ceilDiv(size, BLOCK_BYTES));
    for (long block = from; block < end; ) {
      Extent extent = map.lookup(block, end - block);
      if (extent.position() == Extent.UNMAPPED) {
        blocks.add(block, block + extent.count());
      }
      block += extent.count();
    }
    return blocks.ranges();
  }

  private final class BaseSearch implements EpochWalk.Visitor {
    private final StoreDamage damage;

    BaseSearch(StoreDamage damage) {
      this.damage = damage;
    }

    @Override
    public void visit(List<Version> versions) throws AshlarException {
      for (Version version : versions) {
        LostExtents lane = damage.lane(version.start().lane());
        long offset = version.start().offset();
        if (!lane.within(offset, offset + (long) version.count() * BLOCK_BYTES).isEmpty()) {
          for (RangeSet.Range shown : inBase(version.block(), version.end())) {
            long skipped = (shown.start() - version.block()) * BLOCK_BYTES;
            add(lane, offset + skipped, shown);
          }
        }
      }
    }

    @Override
    public void lost(long fromBlock, long toBlock) throws AshlarException {
      inBase(fromBlock, toBlock).forEach(shown -> addBlocks(shown.start(), shown.end()));
    }
  }
}
