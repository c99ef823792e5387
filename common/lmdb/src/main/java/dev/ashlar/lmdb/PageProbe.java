package dev.ashlar.lmdb;

import dev.ashlar.lmdb.LmdbFile.Damaged;
import dev.ashlar.lmdb.LmdbFile.Page;
import dev.ashlar.lmdb.LmdbFile.Tree;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Checks the B-tree pages on the path to one key for damage before LMDB reads them, while a
 * verification in the background has not yet covered the whole file. Not thread-safe.
 *
 * <p>A damaged separator may send a search to the wrong page, so the neighbours of each page are
 * checked too. They are also the pages that a scan or a deletion touches next.
 */
public final class PageProbe implements Closeable {
  private static final int MAX_CACHED_BRANCHES = 2048;

  /** A checked page, with its child pages and the results for those already checked. */
  private record Checked(List<Page> below, @Nullable Checked[] children) {
    static final Checked LEAF = new Checked(List.of(), new Checked[0]);

    int last() {
      return below.size() - 1;
    }

    /** The index of the child whose range covers a key. Only the first has no lower bound. */
    int find(byte[] key) {
      Page sought = new Page(below.getFirst().tree(), 0, 0, key, null);
      int at =
          Collections.binarySearch(
              below.subList(1, below.size()),
              sought,
              (a, b) -> Arrays.compareUnsigned(a.from(), b.from()));
      return at >= 0 ? at + 1 : -at - 1;
    }
  }

  private final LmdbFile file;
  private final LmdbFile.Visitor visitor;
  private final boolean largeValues;
  private int cachedBranches;
  private @Nullable Checked root;

  /**
   * Checks the pages that LMDB needs to open the file and to allocate pages.
   *
   * @param names the tables in order. Keys are looked up in the first, and the others are checked
   *     at once
   * @param largeValues whether to read the values that have pages of their own, at a seek each
   */
  public PageProbe(Path path, List<String> names, LmdbFile.Visitor visitor, boolean largeValues)
      throws IOException {
    this.visitor = visitor;
    this.largeValues = largeValues;
    file = new LmdbFile(path);
    try {
      List<Tree> tables = file.tables();
      if (!tables.stream().map(Tree::name).toList().equals(names)) {
        throw new Damaged("the list of tables of " + path + " is damaged");
      }
      for (Tree table : tables.subList(1, tables.size())) {
        file.walk(table, visitor);
      }
      Page top = file.root(tables.getFirst());
      root = top == null ? null : check(top);
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  /** See {@link LmdbTable#trust}. */
  public void vouchTo(LmdbTable table) {
    table.trust(file);
  }

  /** Checks the pages that lead to a key, and their neighbours. */
  public void checkAround(byte[] key) throws IOException {
    Checked page = root;
    if (page != null && cachedBranches > MAX_CACHED_BRANCHES) {
      Arrays.fill(page.children, null);
      cachedBranches = 0;
    }
    Checked left = null;
    Checked right = null;
    while (page != null && !page.below.isEmpty()) {
      int i = page.find(key);
      left = i > 0 ? child(page, i - 1) : left == null ? null : child(left, left.last());
      right = i < page.last() ? child(page, i + 1) : right == null ? null : child(right, 0);
      page = child(page, i);
    }
  }

  private Checked child(Checked parent, int i) throws IOException {
    Checked child = parent.children[i];
    if (child == null) {
      child = check(parent.below.get(i));
      parent.children[i] = child;
      cachedBranches += child.below.isEmpty() ? 0 : 1;
    }
    return child;
  }

  private Checked check(Page page) throws IOException {
    List<Page> below =
        largeValues ? file.probe(page, visitor) : file.probeWithoutLargeValues(page, visitor);
    return below.isEmpty() ? Checked.LEAF : new Checked(below, new Checked[below.size()]);
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
