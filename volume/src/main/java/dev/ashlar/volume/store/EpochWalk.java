package dev.ashlar.volume.store;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.RangeSet;
import java.util.List;
import java.util.function.BiFunction;

/**
 * Lists the data of one <i>epoch</i> (a state of a volume in its store) in address order. It
 * reports the lost pages of the store's index, and goes on after them.
 */
public final class EpochWalk {
  /** Receives the content of the epoch. */
  public interface Visitor {
    /** The data of one leaf. */
    void visit(List<Version> versions) throws AshlarException;

    /** The blocks below a page that no copy of the index has. */
    void lost(long fromBlock, long toBlock) throws AshlarException;
  }

  private final IndexReader reader;
  private final RangeSet blocks;
  private final BiFunction<IndexPage.Leaf, IndexReader.Slot, List<Version>> content;
  private final Visitor visitor;

  private EpochWalk(
      LogSource index,
      RangeSet blocks,
      BiFunction<IndexPage.Leaf, IndexReader.Slot, List<Version>> content,
      Visitor visitor) {
    reader = new IndexReader(index, new PageCache(() -> 0));
    this.blocks = blocks;
    this.content = content;
    this.visitor = visitor;
  }

  /** Fails with VERSION_GONE unless the store keeps the epoch. */
  public static void run(LogSource index, StoreRoot root, Epoch epoch, Visitor visitor)
      throws AshlarException {
    run(index, root, epoch, RangeSet.of(0, IndexReader.END), visitor);
  }

  /** The same, but it reads only the pages that cover any of these blocks. */
  public static void run(
      LogSource index, StoreRoot root, Epoch epoch, RangeSet blocks, Visitor visitor)
      throws AshlarException {
    if (!root.keeps(epoch)) {
      throw StoreImage.released();
    }
    Lineage.Ancestry ancestry = root.lineage.ancestry(epoch);
    new EpochWalk(
            index,
            blocks,
            (leaf, slot) -> leaf.visible(slot.start(), slot.end(), ancestry),
            visitor)
        .start(root);
  }

  /** Lists the data of all epochs at once, so the versions of a leaf may overlap. */
  public static void runAll(LogSource index, StoreRoot root, Visitor visitor)
      throws AshlarException {
    new EpochWalk(
            index,
            RangeSet.of(0, IndexReader.END),
            (leaf, slot) ->
                leaf.versions(slot.start(), slot.end()).stream().filter(Version::hasData).toList(),
            visitor)
        .start(root);
  }

  private void start(StoreRoot root) throws AshlarException {
    descend(new IndexReader.Slot(0, IndexReader.END, root.tree.root()));
  }

  private void descend(IndexReader.Slot slot) throws AshlarException {
    if (!blocks.overlaps(slot.start(), slot.end())) {
      return;
    }
    IndexPage page = Calls.orNull(() -> reader.page(slot.page()), ErrorCode.DATA_LOST);
    if (page instanceof IndexPage.Branch branch) {
      for (int i = 0; i < branch.children().size(); i++) {
        descend(IndexReader.child(slot, branch, i));
      }
    } else if (page instanceof IndexPage.Leaf leaf) {
      visitor.visit(content.apply(leaf, slot));
    } else {
      visitor.lost(slot.start(), slot.end());
    }
  }
}
