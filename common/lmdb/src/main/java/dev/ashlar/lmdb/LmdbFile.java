package dev.ashlar.lmdb;

import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads and checks the pages of an LMDB data file without using LMDB. LMDB pages have no checksums,
 * so a flipped bit can hide keys from lookups, and a corrupt page number crashes the process. This
 * class verifies that page numbers, offsets and lengths lie within the file, that keys ascend
 * within the bounds of their parent page, that entry counts match the roots, and that no page is
 * both used and free. The caller validates the values.
 *
 * <p>It sees the version that was the newest when it was opened, whose pages must not be reused
 * meanwhile. Except in a sweep, memory is bounded by one page per level, one value and one bit per
 * page of the file. Not thread-safe.
 */
public final class LmdbFile implements Closeable {
  // The header of a page. The offsets of its nodes follow it, and the nodes fill the page from the
  // end.
  static final int PAGE_NUMBER = 0;
  static final int PAGE_KIND = 10;
  static final int FREE_SPACE_START = 12;
  static final int FREE_SPACE_END = 14;
  static final int OVERFLOW_PAGES = 12;
  static final int HEADER = 16;

  // The kinds of page.
  static final int BRANCH = 1;
  static final int LEAF = 2;
  static final int OVERFLOW = 4;
  static final int META = 8;

  // A node starts with the length of its value. In a branch, that and the flags are a page number.
  static final int NODE_FLAGS = 4;
  static final int NODE_KEY_BYTES = 6;
  static final int NODE = 8;

  // The flags of a node: its value is on overflow pages, or describes a table.
  static final int BIG_DATA = 1;
  static final int SUB_DATA = 2;

  // The description of a tree, and its flag for keys that are little-endian numbers.
  static final int TREE_FLAGS = 4;
  private static final int TREE_DEPTH = 6;
  private static final int TREE_PAGES = 8;
  private static final int TREE_ENTRIES = 32;
  private static final int TREE_ROOT = 40;
  private static final int TREE_BYTES = 48;
  static final int INTEGER_KEY = 8;

  /** A flag of the environment, which LMDB stores with those of the free list. */
  private static final int NO_SUBDIRECTORY = 0x4000;

  // Each of the two meta pages. The tree of free pages starts with the page size.
  static final int META_MAGIC = 0xBEEFC0DE;
  static final int FORMAT_VERSION = HEADER + 4;
  static final int MAP_BYTES = HEADER + 16;
  static final int FREE_TREE = HEADER + 24;
  static final int MAIN_TREE = FREE_TREE + TREE_BYTES;
  static final int LAST_PAGE = MAIN_TREE + TREE_BYTES;
  static final int TXN_ID = LAST_PAGE + 8;

  /** The size of each read of a {@link #sweep}. */
  private static final int WINDOW_BYTES = 1 << 20;

  private static final int MAX_DEPTH = 32;
  private static final int MIN_PAGE = 512;
  private static final int MAX_PAGE = 64 << 10;

  /**
   * Slack for pages that a transaction allocated and freed again: they are counted but may never be
   * written.
   */
  private static final long UNWRITTEN = 1 << 16;

  /** The file is not a valid LMDB file. The message describes the damage and its location. */
  public static final class Damaged extends IOException {
    private static final long serialVersionUID = 1L;

    public Damaged(String message) {
      super(message);
    }
  }

  /** Validates an entry of a named table, and throws {@link Damaged} if it is invalid. */
  @FunctionalInterface
  public interface Visitor {
    void entry(String table, byte[] key, byte[] value) throws IOException;
  }

  /** The description of a B-tree, with its number of pages of each kind. */
  public record Tree(
      String name,
      int flags,
      int depth,
      long branches,
      long leaves,
      long overflows,
      long entries,
      long root) {
    static Tree empty(String name) {
      return new Tree(name, 0, 0, 0, 0, 0, 0, -1);
    }

    byte[] encode() {
      byte[] bytes = new byte[TREE_BYTES];
      ByteBuffer b = littleEndian(bytes).putInt(0).putChar((char) flags).putChar((char) depth);
      b.putLong(branches).putLong(leaves).putLong(overflows).putLong(entries).putLong(root);
      return bytes;
    }

    /** Fails if it has other flags than those allowed, which would change how LMDB uses it. */
    static Tree at(String name, ByteBuffer b, int p, int allowedFlags) throws Damaged {
      if ((b.getChar(p + TREE_FLAGS) & ~allowedFlags) != 0) {
        throw new Damaged("the flags of an LMDB table are damaged");
      }
      return new Tree(
          name,
          b.getChar(p + TREE_FLAGS),
          b.getChar(p + TREE_DEPTH),
          b.getLong(p + TREE_PAGES),
          b.getLong(p + TREE_PAGES + 8),
          b.getLong(p + TREE_PAGES + 16),
          b.getLong(p + TREE_ENTRIES),
          b.getLong(p + TREE_ROOT));
    }
  }

  /**
   * A page as its parent describes it.
   *
   * @param height 0 for a leaf
   * @param from the inclusive lower bound of its keys, null for none
   * @param to their exclusive upper bound, null for none
   */
  public record Page(
      Tree tree, long number, int height, byte @Nullable [] from, byte @Nullable [] to) {}

  /** A value on pages of its own. */
  @SuppressWarnings("ArrayRecordComponent")
  private record LargeValue(byte[] key, long page, long length) {}

  private final Path path;

  /** Not a FileChannel, because interrupting one reader would close it for all. */
  private final RandomAccessFile file;

  /**
   * The mapped file or the window of a sweep, from {@link #mappedAt}. Other pages are read one by
   * one.
   */
  private MemorySegment mapped = MemorySegment.NULL;

  private long mappedAt;

  /** The pages that are free or already visited. Checksums cannot detect a bad pointer to one. */
  private final BitSet taken = new BitSet();

  private final BitSet free = new BitSet();
  private long transaction;
  private int pageBytes;
  private long pages;
  private long lastPage;
  private long entries;
  private @Nullable Tree main;
  private @Nullable PageChecksums checksums;

  /** Checks nothing until {@link #tables} is called. */
  public LmdbFile(Path path) throws IOException {
    this.path = path;
    file = new RandomAccessFile(path.toFile(), "r");
  }

  /**
   * Visits every entry of a file.
   *
   * @throws Damaged if the file is invalid, or if the visitor rejects an entry
   */
  public static void check(Path path, Visitor visitor) throws IOException {
    try (LmdbFile open = new LmdbFile(path);
        Arena arena = Arena.ofConfined()) {
      open.map(arena);
      for (Tree table : open.tables()) {
        open.walk(table, visitor);
      }
    } catch (InternalError e) {
      throw new IOException("A page of " + path + " cannot be read", e); // SIGBUS in the mapping
    }
  }

  private void map(Arena arena) {
    try {
      mapped = file.getChannel().map(FileChannel.MapMode.READ_ONLY, 0, file.length(), arena);
    } catch (IOException e) {
      // An address space limit does not mean that the file is damaged.
    }
  }

  /**
   * Checks the pages that LMDB needs to open the file and to allocate pages, and returns the named
   * tables. Call it first, and once.
   */
  public List<Tree> tables() throws IOException {
    ByteBuffer meta = newestMeta();
    transaction = meta.getLong(TXN_ID);
    lastPage = meta.getLong(LAST_PAGE);
    if (lastPage > 2 * pages + UNWRITTEN) {
      throw new Damaged(path + " counts " + lastPage + " pages, but has " + pages);
    }
    walk(
        Tree.at("free pages", meta, FREE_TREE, INTEGER_KEY | NO_SUBDIRECTORY),
        (_, _, list) -> takeFree(list));
    List<Tree> tables = new ArrayList<>();
    main = Tree.at("tables", meta, MAIN_TREE, 0);
    walk(
        main,
        (_, name, tree) ->
            tables.add(
                Tree.at(new String(name, StandardCharsets.UTF_8), littleEndian(tree), 0, 0)));
    return tables;
  }

  /** As {@link #tables}, for a file that has at most this one table. */
  LmdbTable.Version version(String table) throws IOException {
    List<Tree> tables = tables();
    Tree tree = tables.isEmpty() ? Tree.empty(table) : tables.getFirst();
    if (tables.size() > 1 || !tree.name.equals(table)) {
      throw new Damaged("the list of tables of " + path + " is damaged");
    }
    var _ = root(tree);
    BitSet lists = (BitSet) taken.clone();
    lists.andNot(free);
    return new LmdbTable.Version(transaction, tree, (int) lastPage + 1, free, lists);
  }

  void shareChecksums(PageChecksums shared) {
    checksums = shared;
  }

  int pageBytes() {
    return pageBytes;
  }

  /** A list of free pages is a count, then page numbers. */
  private void takeFree(byte[] value) throws IOException {
    ByteBuffer list = littleEndian(value);
    if (value.length < 8 || list.getLong(0) != value.length / 8 - 1) {
      throw new Damaged("a list of free pages of " + path + " does not fit its length");
    }
    for (int at = 8; at + 8 <= value.length; at += 8) {
      long page = list.getLong(at);
      if (page < 2 || page > lastPage || page >= Integer.MAX_VALUE || taken.get((int) page)) {
        throw new Damaged("the free list of " + path + " has the invalid or repeated page " + page);
      }
      taken.set((int) page);
      free.set((int) page);
    }
  }

  private ByteBuffer newestMeta() throws IOException {
    ByteBuffer first = read(0, MIN_PAGE);
    pageBytes = first.getInt(FREE_TREE);
    if (pageBytes < MIN_PAGE || pageBytes > MAX_PAGE || Integer.bitCount(pageBytes) != 1) {
      throw damaged(0);
    }
    pages = file.length() / pageBytes;
    if (pages < 2 || pages > Integer.MAX_VALUE) {
      throw new Damaged(path + " has the impossible size of " + file.length() + " bytes");
    }
    ByteBuffer second = read(pageBytes, MIN_PAGE);
    long firstTxn = transaction(first, 0);
    long secondTxn = transaction(second, 1);
    if (firstTxn < 0 || secondTxn < 0 || Math.abs(firstTxn - secondTxn) > 1) {
      throw new Damaged("the first pages of " + path + " do not belong together");
    }
    return secondTxn > firstTxn ? second : first;
  }

  /** Checks a meta page, and returns the id of the transaction that wrote it. */
  private long transaction(ByteBuffer meta, int number) throws IOException {
    if ((meta.getShort(PAGE_KIND) & META) == 0
        || meta.getLong(PAGE_NUMBER) != number
        || meta.getInt(HEADER) != META_MAGIC
        || meta.getInt(FORMAT_VERSION) != 1
        || meta.getInt(FREE_TREE) != pageBytes
        || meta.getLong(LAST_PAGE) < 1) {
      throw damaged(number);
    }
    return meta.getLong(TXN_ID);
  }

  /** Returns the root of a tree, or null if the tree is empty. */
  public @Nullable Page root(Tree tree) throws Damaged {
    if (tree.root == -1 && tree.depth == 0 && tree.entries == 0) {
      return null;
    }
    if (tree.depth < 1 || tree.depth > MAX_DEPTH) {
      throw new Damaged("a table of " + path + " is " + tree.depth + " pages deep");
    }
    return new Page(tree, tree.root, tree.depth - 1, null, null);
  }

  /** Visits all entries of a tree in key order. None of its pages may be read again. */
  public void walk(Tree tree, Visitor visitor) throws IOException {
    entries = 0;
    Page root = root(tree);
    if (root != null) {
      walk(root, visitor);
    }
    requireAllEntries(tree);
  }

  /**
   * As {@link #walk}, but reads batches of pages in the order of the file and in large pieces. A
   * hard disk then streams, although the file does not fit in the page cache.
   *
   * @param batch the most leaves, and the most large values, whose places are held in memory
   * @param beforeRead may pause, or end the sweep with an exception
   */
  public void sweep(Tree tree, Visitor visitor, int batch, Runnable beforeRead) throws IOException {
    entries = 0;
    Sweep sweep = new Sweep(tree, visitor, batch, beforeRead);
    Page root = root(tree);
    if (root != null) {
      sweep.add(root);
    }
    sweep.readLeaves();
    sweep.readValues();
    requireAllEntries(tree);
  }

  private final class Sweep {
    private final Tree tree;
    private final Visitor visitor;
    private final int batch;
    private final Runnable beforeRead;
    private final List<Page> leaves = new ArrayList<>();
    private final List<LargeValue> values = new ArrayList<>();
    private final byte[] window = new byte[WINDOW_BYTES];

    Sweep(Tree tree, Visitor visitor, int batch, Runnable beforeRead) {
      this.tree = tree;
      this.visitor = visitor;
      this.batch = batch;
      this.beforeRead = beforeRead;
    }

    void add(Page page) throws IOException {
      if (page.height > 0) {
        beforeRead.run();
        for (Page child : read(page, true, visitor, null)) {
          add(child);
        }
        return;
      }
      leaves.add(page);
      if (leaves.size() >= batch) {
        readLeaves();
      }
    }

    void readLeaves() throws IOException {
      leaves.sort(Comparator.comparingLong(Page::number));
      for (Page leaf : leaves) {
        load(leaf.number);
        var _ = read(leaf, true, visitor, values);
        if (values.size() >= batch) {
          readValues();
        }
      }
      leaves.clear();
    }

    void readValues() throws IOException {
      values.sort(Comparator.comparingLong(LargeValue::page));
      for (LargeValue value : values) {
        load(value.page);
        visitor.entry(tree.name, value.key, overflow(value.page, value.length, true));
      }
      values.clear();
    }

    private void load(long page) throws IOException {
      if (page > 0 && page < pages && !isMapped(page * pageBytes, pageBytes)) {
        beforeRead.run();
        mappedAt = page * pageBytes;
        file.seek(mappedAt);
        mapped = MemorySegment.ofArray(window).asSlice(0, Math.max(0, file.read(window)));
      }
    }
  }

  private void requireAllEntries(Tree tree) throws Damaged {
    if (entries != tree.entries) {
      throw new Damaged(
          "a table of " + path + " has " + entries + " entries instead of " + tree.entries);
    }
  }

  private void walk(Page page, Visitor visitor) throws IOException {
    for (Page child : read(page, true, visitor, null)) {
      walk(child, visitor);
    }
  }

  /**
   * Checks a single page. It visits the entries of a leaf, and returns the children of a branch.
   */
  public List<Page> probe(Page page, Visitor visitor) throws IOException {
    return read(page, false, visitor, null);
  }

  /** As {@link #probe}, but only checks that the pages of a large value exist and are not free. */
  public List<Page> probeWithoutLargeValues(Page page, Visitor visitor) throws IOException {
    List<LargeValue> values = new ArrayList<>();
    List<Page> children = read(page, false, visitor, values);
    for (LargeValue value : values) {
      requireRun(value.page, Math.ceilDiv(HEADER + value.length, pageBytes), false);
    }
    return children;
  }

  /**
   * @param deferred receives the large values in the visitor's place, unless it is null
   */
  private List<Page> read(
      Page page, boolean walking, Visitor visitor, @Nullable List<LargeValue> deferred)
      throws IOException {
    boolean leaf = page.height == 0;
    ByteBuffer bytes = readRun(page.number, 1, leaf ? LEAF : BRANCH, walking);
    int lower = bytes.getChar(FREE_SPACE_START);
    int upper = bytes.getChar(FREE_SPACE_END);
    int count = (lower - HEADER) / 2;
    if (lower % 2 != 0 || upper < lower || upper > pageBytes || count < (leaf ? 1 : 2)) {
      throw damaged(page.number);
    }
    List<Page> children = new ArrayList<>();
    long child = 0;
    byte[] previous = null;
    long filled = 0;
    for (int i = 0; i < count; i++) {
      int node = bytes.getChar(HEADER + 2 * i);
      if (node < upper || node + NODE > pageBytes) {
        throw damaged(page.number);
      }
      long length = Integer.toUnsignedLong(bytes.getInt(node));
      int flags = bytes.getChar(node + NODE_FLAGS);
      int data = node + NODE + bytes.getChar(node + NODE_KEY_BYTES);
      long end = data + (!leaf ? 0 : (flags & BIG_DATA) != 0 ? 8 : length);
      if (end > pageBytes || (leaf && !isValidEntry(page.tree, flags, length))) {
        throw damaged(page.number);
      }
      filled += (end - node + 1) & ~1;
      byte[] key = range(bytes, node + NODE, data);
      if ((leaf || i > 0) && !isInOrder(page, previous, key)) { // a branch ignores its first key
        throw damaged(page.number);
      }
      entries += leaf ? 1 : 0;
      if (leaf && (flags & BIG_DATA) == 0) {
        visitor.entry(page.tree.name, key, range(bytes, data, (int) end));
      } else if (leaf && deferred != null) {
        deferred.add(new LargeValue(key, bytes.getLong(data), length));
      } else if (leaf) {
        visitor.entry(page.tree.name, key, overflow(bytes.getLong(data), length, walking));
      } else if (i > 0) {
        children.add(
            new Page(page.tree, child, page.height - 1, i == 1 ? page.from : previous, key));
      }
      previous = leaf || i > 0 ? key : null;
      child = length | (long) flags << 32;
    }
    if (!leaf) {
      children.add(new Page(page.tree, child, page.height - 1, previous, page.to));
    }
    if (filled != pageBytes - upper
        || (checksums != null && !checksums.matches((int) page.number, bytes))) {
      throw damaged(page.number);
    }
    return children;
  }

  /** Entries of the main tree must describe tables, and those of other trees must not. */
  @SuppressWarnings("ReferenceEquality") // a table may have any name
  private boolean isValidEntry(Tree tree, int flags, long length) {
    return tree == main ? flags == SUB_DATA && length == TREE_BYTES : (flags & ~BIG_DATA) == 0;
  }

  private static boolean isInOrder(Page page, byte @Nullable [] previous, byte[] key) {
    return (page.from == null || compare(page.tree, page.from, key) <= 0)
        && (previous == null || compare(page.tree, previous, key) < 0)
        && (page.to == null || compare(page.tree, key, page.to) < 0);
  }

  private static int compare(Tree tree, byte[] a, byte[] b) {
    return (tree.flags & INTEGER_KEY) != 0 && a.length == 8 && b.length == 8
        ? Long.compareUnsigned(littleEndian(a).getLong(0), littleEndian(b).getLong(0))
        : Arrays.compareUnsigned(a, b);
  }

  private byte[] overflow(long number, long length, boolean walking) throws IOException {
    long count = Math.ceilDiv(HEADER + length, pageBytes);
    ByteBuffer head = readRun(number, count, OVERFLOW, walking);
    if (length > Integer.MAX_VALUE - HEADER || head.getInt(OVERFLOW_PAGES) < count) {
      throw damaged(number);
    }
    return read(number * pageBytes + HEADER, (int) length).array();
  }

  /**
   * Reads the first of a run of referenced pages, and checks that they exist, are in use and have
   * this kind.
   */
  private ByteBuffer readRun(long number, long count, int kind, boolean walking)
      throws IOException {
    requireRun(number, count, walking);
    ByteBuffer bytes = read(number * pageBytes, pageBytes);

    if (bytes.getLong(PAGE_NUMBER) != number || bytes.getChar(PAGE_KIND) != kind) {
      throw damaged(number);
    }
    return bytes;
  }

  private void requireRun(long number, long count, boolean walking) throws Damaged {
    if (number < 2 || number > Math.min(pages, lastPage + 1) - count) {
      throw new Damaged(
          "page " + number + " of " + path + " is referred to, but lies outside of the file");
    }
    for (int page = (int) number; page < number + count; page++) {
      if (taken.get(page)) {
        throw new Damaged("page " + page + " of " + path + " is used twice, or is listed as free");
      }
      if (walking) {
        taken.set(page);
      }
    }
  }

  private boolean isMapped(long at, int length) {
    return at >= mappedAt && at + length <= mappedAt + mapped.byteSize();
  }

  private ByteBuffer read(long at, int length) throws IOException {
    byte[] bytes = new byte[length];
    if (isMapped(at, length)) {
      MemorySegment.copy(mapped, ValueLayout.JAVA_BYTE, at - mappedAt, bytes, 0, length);
    } else {
      try {
        file.seek(at);
        file.readFully(bytes);
      } catch (EOFException e) {
        throw new Damaged(path + " ends at " + file.length() + ", in the middle of a page");
      }
    }
    return littleEndian(bytes);
  }

  static byte[] range(ByteBuffer bytes, int from, int to) {
    Objects.checkFromToIndex(from, to, bytes.limit());
    byte[] range = new byte[to - from];
    bytes.get(from, range);
    return range;
  }

  static ByteBuffer buffer(int bytes) {
    return littleEndian(new byte[bytes]);
  }

  static ByteBuffer littleEndian(byte[] bytes) {
    return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  private Damaged damaged(long number) {
    return new Damaged("page " + number + " of " + path + " is damaged");
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
