package dev.ashlar.volume.internal.store;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.volume.log.LogSource;
import java.util.List;

/** Lists the data of an epoch in address order, and goes on after lost pages of the index. */
public final class EpochWalk {
  /** Receives the content of the epoch. */
  public interface Visitor {
    /** The data of one leaf. */
    void visit(List<Version> versions) throws AshlarException;

    /** The blocks below a page that no copy of the index has. */
    void lost(long fromBlock, long toBlock);
  }

  private final IndexReader reader;
  private final Lineage.Ancestry ancestry;
  private final Visitor visitor;

  private EpochWalk(LogSource index, Lineage.Ancestry ancestry, Visitor visitor) {
    reader = new IndexReader(index, new PageCache(() -> 0));
    this.ancestry = ancestry;
    this.visitor = visitor;
  }

  /** Fails with VERSION_GONE unless the store keeps the epoch. */
  public static void run(LogSource index, StoreRoot root, long epoch, Visitor visitor)
      throws AshlarException {
    if (!root.keeps(epoch)) {
      throw StoreImage.released();
    }
    new EpochWalk(index, root.lineage.ancestry(epoch), visitor)
        .descend(new IndexReader.Slot(0, IndexReader.END, root.tree.root()));
  }

  private void descend(IndexReader.Slot slot) throws AshlarException {
    IndexPage page = Calls.orNull(() -> reader.page(slot.page()), ErrorCode.DATA_LOST);
    if (page instanceof IndexPage.Branch branch) {
      for (int i = 0; i < branch.children().size(); i++) {
        descend(IndexReader.child(slot, branch, i));
      }
    } else if (page instanceof IndexPage.Leaf leaf) {
      visitor.visit(leaf.visible(slot.start(), slot.end(), ancestry));
    } else {
      visitor.lost(slot.start(), slot.end());
    }
  }
}
