package dev.ashlar.volume.store;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.RangeSet;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds where a volume's store keeps the blocks of one <i>epoch</i>, which is the state of a volume
 * or a snapshot at one moment. It reads the index as of one {@link StoreRoot}, and does not see
 * later commits. Thread-safe.
 */
public final class StoreImage {
  /** A comparison that has to read a leaf reads up to so many changed ones with it. */
  private static final int LEAVES_PER_READ = 16;

  private final IndexReader reader;
  private final StoreRoot root;
  private final Lineage.Ancestry ancestry;

  /** Fails with VERSION_GONE unless the store keeps the epoch. */
  public StoreImage(LogSource index, StoreRoot root, PageCache cache, Epoch epoch)
      throws AshlarException {
    this(new IndexReader(index, cache), root, epoch);
  }

  private StoreImage(IndexReader reader, StoreRoot root, Epoch epoch) throws AshlarException {
    if (!root.keeps(epoch)) {
      throw released();
    }
    this.reader = reader;
    this.root = root;
    ancestry = root.lineage.ancestry(epoch);
  }

  public static AshlarException released() {
    return new AshlarException(
        ErrorCode.VERSION_GONE,
        "This log lacks the store that it builds on. It was copied as a plain file, or cloned by an"
            + " earlier release. Roll it back to a snapshot, or make it again with 'ashlar volume"
            + " clone' or 'ashlar cp'");
  }

  /** Another epoch in the same version of the store. */
  public StoreImage at(Epoch epoch) throws AshlarException {
    return new StoreImage(reader, root, epoch);
  }

  /** The data in a range of blocks, in address order. */
  public List<Version> visible(long from, long to) throws AshlarException {
    List<Version> versions = new ArrayList<>();
    for (long at = from; at < to; ) {
      IndexReader.Slot slot = reader.locate(root.tree, at);
      versions.addAll(leaf(slot).visible(at, to, ancestry));
      at = slot.end();
    }
    return versions;
  }

  private IndexPage.Leaf leaf(IndexReader.Slot slot) throws AshlarException {
    return (IndexPage.Leaf) reader.page(slot.page());
  }

  /** Whether a block holds data. The run ends with its leaf at the latest. */
  public BaseImage.Run allocation(long block, long wanted) throws AshlarException {
    IndexReader.Slot slot = reader.locate(root.tree, block);
    long end = Math.min(slot.end(), block + wanted);
    RangeSet data = new RangeSet();
    leaf(slot).visible(block, end, ancestry).forEach(each -> data.add(each.block(), each.end()));
    return firstRun(data, block, end);
  }

  private static BaseImage.Run firstRun(RangeSet set, long block, long end) {
    List<RangeSet.Range> ranges = set.within(block, end);
    return ranges.isEmpty() || ranges.getFirst().start() > block
        ? new BaseImage.Run((ranges.isEmpty() ? end : ranges.getFirst().start()) - block, false)
        : new BaseImage.Run(ranges.getFirst().length(), true);
  }

  /**
   * Whether a block differs from another epoch of the same version. Moved blocks do not, and pages
   * without versions after the common ancestor are not read.
   */
  public BaseImage.Run difference(StoreImage other, long block, long wanted)
      throws AshlarException {
    int fork = ancestry.forkFrom(other.ancestry);
    IndexReader.Slot slot = reader.locate(root.tree, block, fork);
    long end = Math.min(slot.end(), block + wanted);
    if (slot.page().newest() <= fork) {
      return new BaseImage.Run(end - block, false);
    }
    if (reader.cached(slot.page()) == null) {
      readAhead(slot, fork);
    }
    List<Version> both = new ArrayList<>(leaf(slot).visible(block, end, ancestry));
    both.addAll(leaf(slot).visible(block, end, other.ancestry));
    both.sort(Version.BY_BLOCK);
    RangeSet changed = new RangeSet();
    Overlaps.forEach(
        both,
        (start, stop, stack) -> {
          if (stack.size() == 1
              || stack.getFirst().clip(start, stop).position()
                  != stack.getLast().clip(start, stop).position()) {
            changed.add(start, stop);
          }
        });
    return firstRun(changed, block, end);
  }

  private void readAhead(IndexReader.Slot first, int fork) throws AshlarException {
    List<IndexReader.Slot> slots = new ArrayList<>(List.of(first));
    for (long at = first.end(); at < IndexReader.END && slots.size() < LEAVES_PER_READ; ) {
      IndexReader.Slot next = reader.locate(root.tree, at, fork);
      if (next.page().newest() > fork) {
        slots.add(next);
      }
      at = next.end();
    }
    var _ = reader.leaves(slots);
  }
}
