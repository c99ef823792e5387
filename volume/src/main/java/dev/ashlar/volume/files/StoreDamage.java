package dev.ashlar.volume.files;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.store.EpochWalk;
import dev.ashlar.volume.store.Version;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The losses of one version of a store, in all its epochs. One walk of the index finds them, so
 * that each snapshot needs only the pages that refer to lost data. Not thread-safe.
 */
final class StoreDamage implements EpochWalk.Visitor {
  private final Set<ExtentRequest.Pin> versions;
  private final Map<Integer, LostExtents> lanes;
  private final RangeSet blocks = new RangeSet();

  private StoreDamage(Set<ExtentRequest.Pin> versions, Map<Integer, LostExtents> lanes) {
    this.versions = versions;
    this.lanes = lanes;
  }

  static StoreDamage find(PinnedStore store, Map<Integer, LostExtents> lanes)
      throws AshlarException {
    StoreDamage damage = new StoreDamage(store.versions(), lanes);
    EpochWalk.runAll(store.index(), store.root(), damage);
    return damage;
  }

  boolean describes(PinnedStore store) {
    return versions.equals(store.versions());
  }

  /** Includes every block that any epoch has lost. It has at most one range for each page. */
  RangeSet blocks() {
    return blocks;
  }

  LostExtents lane(int number) throws AshlarException {
    LostExtents lane = lanes.get(number);
    if (lane == null) {
      throw PinnedStore.laneRemoved();
    }
    return lane;
  }

  @Override
  public void visit(List<Version> ofLeaf) {
    ofLeaf.stream()
        .filter(this::isDamaged)
        .map(version -> new RangeSet.Range(version.block(), version.end()))
        .reduce((a, b) ->
            new RangeSet.Range(Math.min(a.start(), b.start()), Math.max(a.end(), b.end())))
        .ifPresent(range -> blocks.add(range.start(), range.end()));
  }

  private boolean isDamaged(Version version) {
    LostExtents lane = lanes.get(version.start().lane());
    long offset = version.start().offset();
    return lane == null
        || !lane.within(offset, offset + (long) version.count() * BLOCK_BYTES).isEmpty();
  }

  @Override
  public void lost(long fromBlock, long toBlock) {
    blocks.add(fromBlock, toBlock);
  }
}
