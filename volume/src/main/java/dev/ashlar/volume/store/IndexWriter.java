package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;

/**
 * Changes the index of a volume's store, a copy-on-write B+ tree, by appending new pages to its
 * file. The old tree stays readable. Not thread-safe.
 */
final class IndexWriter {
  private final IndexReader reader;
  private final StoreFiles files;
  private final StoreRoot root;
  private final int pageRows;

  /** The position of the next page. */
  private long end;

  IndexWriter(IndexReader reader, StoreFiles files, StoreRoot root, int pageRows) {
    this.reader = reader;
    this.files = files;
    this.root = root;
    this.pageRows = pageRows;
    end = files.nextIndexOffset() / BLOCK_BYTES;
  }

  long end() {
    return end;
  }

  /** Appends whole blocks. */
  PageRef append(ByteBuffer bytes, int newest) throws AshlarException {
    PageRef page = new PageRef(end, bytes.remaining() / BLOCK_BYTES, newest);
    files.writeIndex(end * BLOCK_BYTES, bytes);
    end += page.blocks();
    return page;
  }

  /** Appends the root, and the block that points to it. */
  void appendRoot() throws AshlarException {
    PageRef record = append(root.encode(), StoreRoot.NO_EPOCH);
    var _ = append(StoreRoot.trailer(record), StoreRoot.NO_EPOCH);
  }

  /**
   * Gives leaves new versions.
   *
   * @param leaves by the start of their slots; the versions lie within them, in any order
   */
  void replace(NavigableMap<Long, List<Version>> leaves) throws AshlarException {
    if (leaves.isEmpty()) {
      return;
    }
    int height = root.tree.height();
    IndexReader.Slot top = new IndexReader.Slot(0, IndexReader.END, root.tree.root());
    root.indexLiveBlocks -= height == 0 ? top.page().blocks() : 0;
    List<IndexPage.Child> level =
        height == 0
            ? writeLeaves(0, new ArrayList<>(leaves.firstEntry().getValue()))
            : rewrite(top, height, leaves);
    while (level.size() > 1) {
      level = writeBranches(level);
      height++;
    }
    root.tree =
        level.isEmpty()
            ? IndexReader.Tree.EMPTY
            : new IndexReader.Tree(level.getFirst().page(), height);
  }

  /** Returns the pages that replace a branch. Neighboring leaves are divided anew. */
  private List<IndexPage.Child> rewrite(
      IndexReader.Slot slot, int level, NavigableMap<Long, List<Version>> leaves)
      throws AshlarException {
    IndexPage.Branch branch = (IndexPage.Branch) reader.page(slot.page());
    root.indexLiveBlocks -= slot.page().blocks();
    List<IndexPage.Child> children = new ArrayList<>();
    List<Version> run = new ArrayList<>();
    long runStart = slot.start();
    for (int i = 0; i < branch.children().size(); i++) {
      IndexReader.Slot child = IndexReader.child(slot, branch, i);
      Map.Entry<Long, List<Version>> changed = leaves.ceilingEntry(child.start());
      if (changed == null || changed.getKey() >= child.end()) {
        children.addAll(writeLeaves(runStart, run));
        children.add(new IndexPage.Child(child.start(), child.page()));
        run = new ArrayList<>();
        runStart = child.end();
      } else if (level > 1) {
        children.addAll(rewrite(child, level - 1, leaves));
      } else {
        root.indexLiveBlocks -= child.page().blocks();
        run.addAll(changed.getValue());
      }
    }
    children.addAll(writeLeaves(runStart, run));
    if (!children.isEmpty()) {
      children.set(0, new IndexPage.Child(slot.start(), children.getFirst().page()));
    }
    return writeBranches(children);
  }

  private List<IndexPage.Child> writeBranches(List<IndexPage.Child> children)
      throws AshlarException {
    List<IndexPage.Child> branches = new ArrayList<>();
    int count = Math.ceilDiv(children.size(), pageRows);
    for (long i = 0; i < count; i++) {
      List<IndexPage.Child> part =
          List.copyOf(
              children.subList(
                  (int) (i * children.size() / count), (int) ((i + 1) * children.size() / count)));
      int newest = part.stream().mapToInt(child -> child.page().newest()).max().orElseThrow();
      branches.add(write(part.getFirst().start(), new IndexPage.Branch(part), newest));
    }
    return branches;
  }

  private List<IndexPage.Child> writeLeaves(long start, List<Version> versions)
      throws AshlarException {
    versions.sort(Version.BY_BLOCK);
    List<IndexPage.Child> leaves = new ArrayList<>();
    List<Version> carried = List.of();
    long from = start;
    for (int next = 0; next < versions.size(); ) {
      long to = leafEnd(versions, next);
      List<Version> rows = new ArrayList<>(carried);
      while (next < versions.size() && versions.get(next).block() < to) {
        rows.add(versions.get(next++));
      }
      carried =
          rows.stream()
              .filter(row -> row.end() > to)
              .map(row -> row.clip(to, IndexReader.END))
              .toList();
      rows.replaceAll(row -> row.clip(0, to));
      rows.sort(Version.BY_BLOCK);
      int newest = rows.stream().mapToInt(row -> row.epoch().number()).max().orElseThrow();
      leaves.add(write(from, IndexPage.Leaf.of(rows), newest));
      from = to;
    }
    return leaves;
  }

  /**
   * Where the leaf ends that begins with a version. The leaves get equal shares, and end with a
   * unit of defragmentation if that keeps them half as full.
   */
  private long leafEnd(List<Version> versions, int first) {
    int remaining = versions.size() - first;
    int share = Math.ceilDiv(remaining, Math.ceilDiv(remaining, pageRows));
    int next = first + share;
    while (next < versions.size() && versions.get(next).block() == versions.get(first).block()) {
      next++; // all versions of a block are in one leaf
    }
    if (next == versions.size()) {
      return IndexReader.END;
    }
    long block = versions.get(next).block();
    long aligned = block - block % Fragmentation.UNIT_BLOCKS;
    return aligned > versions.get(first + share / 2).block() ? aligned : block;
  }

  private IndexPage.Child write(long start, IndexPage page, int newest) throws AshlarException {
    PageRef stored = append(page.encode(), newest);
    root.indexLiveBlocks += stored.blocks();
    reader.cache().put(stored.position(), page);
    return new IndexPage.Child(start, stored);
  }
}
