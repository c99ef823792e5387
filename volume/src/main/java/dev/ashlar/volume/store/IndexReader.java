package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.LogSource;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Finds and reads the pages of the B+ tree that indexes a volume's store, through a cache.
 * Thread-safe.
 */
record IndexReader(LogSource file, PageCache cache) {
  /** The end of the last leaf. */
  static final long END = Long.MAX_VALUE;

  /**
   * The top of a tree.
   *
   * @param height the levels of branches
   */
  record Tree(PageRef root, int height) {
    static final Tree EMPTY = new Tree(PageRef.NONE, 0);
  }

  /** A page and the blocks that it covers. */
  record Slot(long start, long end, PageRef page) {}

  /** The leaf that covers a block. Only branches are read. */
  Slot locate(Tree tree, long block) throws AshlarException {
    return locate(tree, block, -1);
  }

  /** Like {@link #locate(Tree, long)}, but stops at a page without epochs above a number. */
  Slot locate(Tree tree, long block, int number) throws AshlarException {
    Slot slot = new Slot(0, END, tree.root);
    for (int level = tree.height; level > 0 && slot.page.newest() > number; level--) {
      IndexPage.Branch branch = (IndexPage.Branch) page(slot.page);
      slot = child(slot, branch, branch.find(block));
    }
    return slot;
  }

  /** The lowest position of a page and of the pages below it. Only branches are read. */
  long firstPosition(PageRef top, int height) throws AshlarException {
    long first = top.blocks() == 0 ? Long.MAX_VALUE : top.position();
    if (height > 0) {
      for (IndexPage.Child child : ((IndexPage.Branch) page(top)).children()) {
        first = Math.min(first, firstPosition(child.page(), height - 1));
      }
    }
    return first;
  }

  static Slot child(Slot parent, IndexPage.Branch branch, int index) {
    List<IndexPage.Child> children = branch.children();
    return new Slot(
        index == 0 ? parent.start : children.get(index).start(),
        index + 1 < children.size() ? children.get(index + 1).start() : parent.end,
        children.get(index).page());
  }

  IndexPage page(PageRef page) throws AshlarException {
    IndexPage cached = cached(page);
    return cached != null ? cached : pages(List.of(page)).getFirst();
  }

  @Nullable IndexPage cached(PageRef page) {
    return page.blocks() == 0 ? IndexPage.Leaf.EMPTY : cache.get(page.position());
  }

  /** Reads the leaves that are not cached with one request for each disk. */
  List<IndexPage.Leaf> leaves(List<Slot> slots) throws AshlarException {
    return pages(slots.stream().map(Slot::page).toList()).stream()
        .map(IndexPage.Leaf.class::cast)
        .toList();
  }

  private List<IndexPage> pages(List<PageRef> wanted) throws AshlarException {
    Map<PageRef, IndexPage> found = new HashMap<>();
    List<PageRef> missing = new ArrayList<>();
    for (PageRef page : wanted) {
      IndexPage cached = cached(page);
      if (cached == null) {
        missing.add(page);
      } else {
        found.put(page, cached);
      }
    }
    if (!missing.isEmpty()) {
      missing.sort(Comparator.comparingLong(PageRef::position));
      ByteBuffer[] buffers =
          missing.stream()
              .map(page -> ByteBuffer.allocate(page.blocks() * BLOCK_BYTES))
              .toArray(ByteBuffer[]::new);
      file.read(
          missing.stream().mapToLong(page -> page.position() * BLOCK_BYTES).toArray(), buffers);
      for (int i = 0; i < buffers.length; i++) {
        long position = missing.get(i).position();
        IndexPage page = IndexPage.decode(buffers[i].array(), position);
        cache.put(position, page);
        found.put(missing.get(i), page);
      }
    }
    return wanted.stream().map(page -> Objects.requireNonNull(found.get(page))).toList();
  }
}
