package dev.ashlar.volume.files;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.store.EpochWalk;
import dev.ashlar.volume.store.Version;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongConsumer;

/** Finds the bytes of a volume that its base has lost, in a lane or in both index copies. */
public final class BaseSurvey implements EpochWalk.Visitor {
  private static final int BLOCKS_PER_READ = 1_024;

  private final PinnedStore store;
  private final LongConsumer progress;

  private final RangeSet lost = new RangeSet();
  private final ByteBuffer buffer = ByteBuffer.allocate(BLOCKS_PER_READ * BLOCK_BYTES);

  private BaseSurvey(PinnedStore store, LongConsumer progress) {
    this.store = store;
    this.progress = progress;
  }

  /**
   * Reads all data of a base.
   *
   * @param progress receives the bytes read
   */
  public static RangeSet readAll(StoreAccess access, LogBase base, LongConsumer progress)
      throws AshlarException {
    if (!base.hasData()) {
      return new RangeSet();
    }
    try (PinnedStore store = PinnedStore.open(access, base)) {
      return new BaseSurvey(store, progress).run(base);
    }
  }

  private RangeSet run(LogBase base) throws AshlarException {
    EpochWalk.run(store.index(), store.root(), base.epoch(), this);
    return lost;
  }

  @Override
  public void lost(long fromBlock, long toBlock) {
    lost.add(
        fromBlock * BLOCK_BYTES, Math.min(toBlock, Long.MAX_VALUE / BLOCK_BYTES) * BLOCK_BYTES);
  }

  @Override
  public void visit(List<Version> versions) throws AshlarException {
    check(versions.stream().sorted(Comparator.comparingLong(Version::position)).toList());
  }

  /** Halves the versions until they fit into one read that succeeds, or are one lost block. */
  private void check(List<Version> versions) throws AshlarException {
    long blocks = versions.stream().mapToLong(Version::count).sum();
    if (blocks == 0) {
      return;
    }
    Version first = versions.getFirst();
    int lane = first.start().lane();
    if (blocks <= BLOCKS_PER_READ
        && lane == versions.getLast().start().lane()
        && Calls.attempt(() -> read(lane, versions), ErrorCode.DATA_LOST)) {
      progress.accept(blocks * BLOCK_BYTES);
    } else if (blocks == 1) {
      lost(first.block(), first.end());
      progress.accept(BLOCK_BYTES);
    } else if (versions.size() > 1) {
      check(versions.subList(0, versions.size() / 2));
      check(versions.subList(versions.size() / 2, versions.size()));
    } else {
      long middle = first.block() + first.count() / 2;
      check(List.of(first.clip(first.block(), middle)));
      check(List.of(first.clip(middle, first.end())));
    }
  }

  private void read(int lane, List<Version> versions) throws AshlarException {
    long[] offsets = new long[versions.size()];
    ByteBuffer[] targets = new ByteBuffer[versions.size()];
    for (int i = 0, used = 0; i < offsets.length; i++) {
      offsets[i] = versions.get(i).start().offset();
      targets[i] = buffer.slice(used, versions.get(i).count() * BLOCK_BYTES);
      used += targets[i].capacity();
    }
    store.lane(lane).read(offsets, targets);
  }
}
