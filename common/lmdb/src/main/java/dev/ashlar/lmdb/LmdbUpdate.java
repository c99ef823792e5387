package dev.ashlar.lmdb;

import static dev.ashlar.lmdb.LmdbFile.BRANCH;
import static dev.ashlar.lmdb.LmdbFile.HEADER;
import static dev.ashlar.lmdb.LmdbFile.LEAF;
import static dev.ashlar.lmdb.LmdbFile.OVERFLOW;
import static dev.ashlar.lmdb.LmdbFile.OVERFLOW_PAGES;

import dev.ashlar.lmdb.LmdbFile.Tree;
import dev.ashlar.lmdb.LmdbTable.Version;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A copy-on-write transaction on an {@link LmdbTable}, which reads its own changes. It overwrites
 * no page of the last commit, so a crash or an error leaves that intact. After an exception or its
 * commit, it must not be used again.
 *
 * <p>Only the pages around the latest key stay in memory, so changes should come in key order.
 */
public final class LmdbUpdate extends LmdbTable.TreeReader {
  private static final int MAX_KEY_BYTES = 100;

  /** The meta page may or may not be durable, so no further update is safe before a reopening. */
  public static final class InDoubt extends IOException {
    private static final long serialVersionUID = 1L;

    InDoubt(IOException cause) {
      super(cause.getMessage(), cause);
    }
  }

  private final Version base;
  private final BiConsumer<Version, BitSet> publish;

  /** The pages that the new version does not use, and those of them that may be written now. */
  private final BitSet free;

  private final BitSet available;

  /** The pages of the last commit's table that this update has replaced. */
  private final BitSet replaced = new BitSet();

  private final BitSet written = new BitSet();
  private int pages;
  private long branches;
  private long leaves;
  private long overflows;
  private long entries;

  LmdbUpdate(PageFile file, Version base, BitSet retired, BiConsumer<Version, BitSet> publish) {
    super(file, base.tree());
    this.base = base;
    this.publish = publish;
    free = (BitSet) base.free().clone();
    available = (BitSet) free.clone();
    available.andNot(retired);
    pages = base.pages();
    branches = base.tree().branches();
    leaves = base.tree().leaves();
    overflows = base.tree().overflows();
    entries = base.tree().entries();
  }

  /** Writes the two meta pages of a file without tables. */
  static void format(PageFile file) throws IOException {
    for (int page = 0; page < 2; page++) {
      file.write(page, LmdbFile.META, meta(file, 0, 2, Tree.empty(""), Tree.empty("")));
    }
  }

  /** A null value deletes the key. */
  public void put(byte[] key, byte @Nullable [] value) throws IOException {
    if (key.length == 0
        || key.length > MAX_KEY_BYTES
        || (value != null && value.length > LmdbTable.MAX_VALUE_BYTES)) {
      throw new IllegalArgumentException("A key is empty or too long, or its value is too long");
    }
    List<Node> top = change(root, height, key.clone(), value);
    if (Node.pageBytes(top) > file.pageBytes) {
      top = split(Node.EMPTY, top, key);
      height++;
    }
    root = Node.child(Node.EMPTY, top);
    if (height > 0 && top.size() == 1) {
      root = top.getFirst();
      height--;
    }
  }

  /** Returns the changed nodes of a child, which may be too many or too few for a page. */
  private List<Node> change(Node child, int level, byte[] key, byte @Nullable [] value)
      throws IOException {
    List<Node> nodes = take(child, level);
    int from = start(nodes, level, key);
    if (level == 0) {
      if (from < nodes.size() && Arrays.equals(nodes.get(from).key(), key)) {
        remove(nodes.remove(from));
      }
      if (value != null) {
        nodes.add(from, entry(key, value));
      }
      return nodes;
    }
    List<Node> below = change(nodes.get(from), level - 1, key, value);
    int to = from + 1;
    if (value == null && Node.pageBytes(below) < file.pageBytes / 4) { // merges it with a sibling
      if (from > 0) {
        below.addAll(0, take(nodes.get(--from), level - 1));
      } else {
        below.addAll(take(nodes.get(to++), level - 1));
      }
    }
    List<Node> parts = split(nodes.get(from).key(), below, key);
    nodes.subList(from, to).clear();
    writeChildren(nodes, level);
    nodes.addAll(from, parts);
    return nodes;
  }

  /** Releases a child's page, and returns its nodes. A branch gets its true first key. */
  private List<Node> take(Node child, int level) throws IOException {
    List<Node> nodes = new ArrayList<>(file.nodes(child, level));
    if (level > 0) {
      nodes.set(0, nodes.getFirst().withKey(child.key()));
    }
    if (child.unwritten() == null) {
      release(child.length(), 1);
      count(level, -1);
    }
    return nodes;
  }

  /** Divides nodes among children. Keys that arrive in ascending order leave full pages behind. */
  private List<Node> split(byte[] firstKey, List<Node> nodes, byte[] changed) {
    if (Node.pageBytes(nodes) <= file.pageBytes) {
      return List.of(Node.child(firstKey, nodes));
    }
    boolean appended = Arrays.compareUnsigned(changed, nodes.getLast().key()) >= 0;
    int cut = appended ? nodes.size() - 2 : nodes.size() / 2;
    List<Node> parts = new ArrayList<>(split(firstKey, nodes.subList(0, cut), changed));
    parts.addAll(split(nodes.get(cut).key(), nodes.subList(cut, nodes.size()), changed));
    return parts;
  }

  /** Two nodes must fit in a leaf, so a larger value gets pages of its own. */
  private Node entry(byte[] key, byte[] value) throws IOException {
    entries++;
    Node inline = new Node(key, 0, value.length, value.clone(), null);
    if (Node.pageBytes(List.of(inline, inline)) <= file.pageBytes) {
      return inline;
    }
    int count = pagesFor(value.length);
    int first = allocate(count);
    writeValue(first, count, value);
    overflows += count;
    return Node.largeValue(key, value.length, first);
  }

  private void remove(Node entry) {
    entries--;
    if (entry.overflowPage() != 0) {
      // LMDB may have left spare pages in the run. They stay unused: its count is not verified.
      release(entry.overflowPage(), pagesFor(entry.length()));
      overflows -= pagesFor(entry.length());
    }
  }

  private int pagesFor(int valueBytes) {
    return Math.ceilDiv(HEADER + valueBytes, file.pageBytes);
  }

  private void writeValue(int first, int count, byte[] value) throws IOException {
    ByteBuffer run = LmdbFile.buffer(count * file.pageBytes);
    file.write(first, OVERFLOW, run.putInt(OVERFLOW_PAGES, count).put(HEADER, value));
  }

  private void writeChildren(List<Node> nodes, int level) throws IOException {
    for (int i = 0; level > 0 && i < nodes.size(); i++) {
      nodes.set(i, write(nodes.get(i), level - 1));
    }
  }

  private Node write(Node child, int level) throws IOException {
    List<Node> unwritten = child.unwritten();
    if (unwritten == null) {
      return child;
    }
    List<Node> nodes = new ArrayList<>(unwritten);
    writeChildren(nodes, level);
    if (level > 0) {
      nodes.set(0, nodes.getFirst().withKey(Node.EMPTY));
    }
    count(level, 1);
    return Node.child(child.key(), writePage(allocate(1), level == 0 ? LEAF : BRANCH, nodes));
  }

  private int writePage(int number, int kind, List<Node> nodes) throws IOException {
    ByteBuffer page = LmdbFile.buffer(file.pageBytes);
    Node.encode(nodes, page);
    file.write(number, kind, page);
    return number;
  }

  private void count(int level, int change) {
    if (level == 0) {
      leaves += change;
    } else {
      branches += change;
    }
  }

  /** Takes the first run of available pages, or extends the file. */
  private int allocate(int count) {
    int first = available.nextSetBit(0);
    while (first >= 0 && count > 1 && available.nextClearBit(first) - first < count) {
      first = available.nextSetBit(available.nextClearBit(first));
    }
    if (first < 0) {
      first = pages;
      pages += count;
    }
    available.clear(first, first + count);
    free.clear(first, first + count);
    written.set(first, first + count);
    return first;
  }

  private void release(int first, int count) {
    free.set(first, first + count);
    (written.get(first) ? available : replaced).set(first, first + count);
  }

  /**
   * Syncs the new pages, and then the meta page that refers to them.
   *
   * @throws InDoubt if the latter fails. After any other exception the last commit is still current
   */
  public void commit() throws IOException {
    String name = base.tree().name();
    Tree tree = Tree.empty(name);
    if (entries > 0) {
      int top = write(root, height).length();
      tree = new Tree(name, 0, height + 1, branches, leaves, overflows, entries, top);
    }
    long transaction = base.transaction() + 1;
    free.or(base.lists()); // no snapshot reads them, so they are not retired
    written.clear();
    byte[] table = tree.encode();
    byte[] key = name.getBytes(StandardCharsets.UTF_8);
    Node named = new Node(key, LmdbFile.SUB_DATA, table.length, table, null);
    Tree tables = new Tree("", 0, 1, 0, 1, 0, 1, writePage(allocate(1), LEAF, List.of(named)));
    Tree freeList = writeFreeList(transaction);
    file.sync();
    try {
      ByteBuffer meta = meta(file, transaction, pages, freeList, tables);
      file.write((int) (transaction % 2), LmdbFile.META, meta);
      file.sync();
    } catch (IOException e) {
      throw new InDoubt(e);
    }
    publish.accept(new Version(transaction, tree, pages, free, written), replaced);
  }

  /** Writes all free pages as one entry: their count, then their numbers in descending order. */
  private Tree writeFreeList(long transaction) throws IOException {
    int leaf = allocate(1);
    int count = pagesFor(8 * (1 + free.cardinality()));
    int first = allocate(count);
    byte[] value = new byte[8 * (1 + free.cardinality())];
    ByteBuffer list = LmdbFile.littleEndian(value).putLong(free.cardinality());
    for (int page = free.length() - 1; page >= 0; page = free.previousSetBit(page - 1)) {
      list.putLong(page);
    }
    writeValue(first, count, value);
    byte[] key = LmdbFile.buffer(8).putLong(transaction).array();
    writePage(leaf, LEAF, List.of(Node.largeValue(key, value.length, first)));
    return new Tree("", 0, 1, 0, 1, count, 1, leaf);
  }

  private static ByteBuffer meta(
      PageFile file, long transaction, int pages, Tree freeList, Tree tables) {
    return LmdbFile.buffer(file.pageBytes)
        .putInt(HEADER, LmdbFile.META_MAGIC)
        .putInt(LmdbFile.FORMAT_VERSION, 1)
        .putLong(LmdbFile.MAP_BYTES, (long) pages * file.pageBytes)
        .put(LmdbFile.FREE_TREE, freeList.encode())
        .putInt(LmdbFile.FREE_TREE, file.pageBytes)
        .putChar(LmdbFile.FREE_TREE + LmdbFile.TREE_FLAGS, (char) LmdbFile.INTEGER_KEY)
        .put(LmdbFile.MAIN_TREE, tables.encode())
        .putLong(LmdbFile.LAST_PAGE, pages - 1)
        .putLong(LmdbFile.TXN_ID, transaction);
  }
}
