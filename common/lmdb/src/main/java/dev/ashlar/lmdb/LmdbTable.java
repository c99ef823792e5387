package dev.ashlar.lmdb;

import dev.ashlar.lmdb.LmdbFile.Damaged;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An LMDB file with one named table, used without the LMDB library. The library maps its files, so
 * a page that cannot be read kills the process, and one that hangs can stall garbage collection.
 * Here both concern only the calling thread. The two can take turns on a file.
 *
 * <p>Any thread may read a {@link Snapshot}. One thread at a time may run an {@link LmdbUpdate}.
 * The caller keeps other processes away, and verifies the file with {@link LmdbFile}. A page that
 * is damaged after it was written, read or {@linkplain #trust verified} fails its next read.
 */
public final class LmdbTable implements Closeable {
  static final int MAX_VALUE_BYTES = 16 << 20;
  private static final int NEW_PAGE_BYTES = 4096;

  /** Receives the entries of a scan and may keep the arrays. Returns false to end the scan. */
  @FunctionalInterface
  public interface Visitor {
    boolean visit(byte[] key, byte[] value) throws IOException;
  }

  /**
   * The result of a commit. Nothing in it changes.
   *
   * @param pages the number of pages that have ever been allocated
   * @param free the pages that this version does not use
   * @param lists the pages of the list of tables and of the free list
   */
  record Version(long transaction, LmdbFile.Tree tree, int pages, BitSet free, BitSet lists) {}

  private final PageFile file;
  private volatile Version current;

  /** The open snapshots of the current version, and of all earlier ones. Guarded by this. */
  private int readers;

  private int earlierReaders;

  /** The free pages that earlier versions may use. Guarded by this. */
  private final BitSet retired = new BitSet();

  private LmdbTable(PageFile file, Version current) {
    this.file = file;
    this.current = current;
  }

  /**
   * @param writable whether updates are allowed. A missing or empty file is then created
   * @throws Damaged if the pages that every update needs are damaged
   */
  public static LmdbTable open(Path path, String name, boolean writable) throws IOException {
    if (writable && (Files.notExists(path) || Files.size(path) == 0)) {
      Files.write(path, new byte[0]);
      try (PageFile created = new PageFile(path, NEW_PAGE_BYTES, PageWriter.open(path, true))) {
        LmdbUpdate.format(created);
      }
    }
    return open(path, name, PageWriter.open(path, writable));
  }

  /** Takes ownership of the writer. */
  static LmdbTable open(Path path, String name, PageWriter writer) throws IOException {
    try (LmdbFile stored = new LmdbFile(path)) {
      Version newest = stored.version(name);
      return new LmdbTable(new PageFile(path, stored.pageBytes(), writer), newest);
    } catch (IOException | RuntimeException e) {
      writer.close();
      throw e;
    }
  }

  /**
   * Remembers the checksums of the pages that a check of this file reads from now on. A snapshot
   * must keep the version that it checks.
   */
  public void trust(LmdbFile check) {
    check.shareChecksums(file.checksums);
  }

  /** The pages of the current version are not reused until the result is closed. */
  public synchronized Snapshot snapshot() {
    readers++;
    return new Snapshot(current);
  }

  /** Begins an update. To roll it back, drop it. */
  public synchronized LmdbUpdate update() {
    if (earlierReaders == 0) {
      retired.clear();
    }
    return new LmdbUpdate(file, current, retired, this::publish);
  }

  private synchronized void publish(Version next, BitSet replaced) {
    retired.or(replaced);
    earlierReaders += readers;
    readers = 0;
    current = next;
  }

  private synchronized void release(Version version) {
    if (version.transaction == current.transaction) {
      readers--;
    } else {
      earlierReaders--;
    }
  }

  /** The size of the file. Never blocks. */
  public long bytes() {
    return (long) current.pages * file.pageBytes;
  }

  @Override
  public void close() throws IOException {
    file.close();
  }

  /** The table as a commit has left it. Close it exactly once. */
  public final class Snapshot extends TreeReader implements AutoCloseable {
    private final Version version;

    private Snapshot(Version version) {
      super(LmdbTable.this.file, version.tree);
      this.version = version;
    }

    @Override
    public void close() {
      release(version);
    }
  }

  /** Looks keys up in a B-tree. */
  public static sealed class TreeReader permits Snapshot, LmdbUpdate {
    final PageFile file;
    Node root;

    /** The levels of branches. An empty tree is an empty leaf. */
    int height;

    TreeReader(PageFile file, LmdbFile.Tree tree) {
      this.file = file;
      height = Math.max(0, tree.depth() - 1);
      root =
          tree.depth() == 0
              ? Node.child(Node.EMPTY, List.of())
              : Node.child(Node.EMPTY, (int) tree.root());
    }

    public byte @Nullable [] get(byte[] key) throws IOException {
      List<Node> nodes = file.nodes(root, height);
      for (int level = height - 1; level >= 0; level--) {
        nodes = file.nodes(nodes.get(Node.childIndex(nodes, key)), level);
      }
      int at = Node.search(nodes, key);
      return at < 0 ? null : file.value(nodes.get(at));
    }

    /** Visits the keys from {@code from} (included) upwards. */
    public void scan(byte[] from, Visitor visitor) throws IOException {
      var _ = scan(root, height, from, visitor);
    }

    private boolean scan(Node page, int level, byte[] from, Visitor visitor) throws IOException {
      List<Node> nodes = file.nodes(page, level);
      for (Node node : nodes.subList(start(nodes, level, from), nodes.size())) {
        boolean more =
            level == 0
                ? visitor.visit(node.key().clone(), file.value(node))
                : scan(node, level - 1, from, visitor);
        if (!more) {
          return false;
        }
      }
      return true;
    }

    /** The lowest key from this one on, null if there is none. Reads no large value. */
    public byte @Nullable [] ceilingKey(byte[] key) throws IOException {
      return ceilingKey(root, height, key);
    }

    private byte @Nullable [] ceilingKey(Node page, int level, byte[] key) throws IOException {
      List<Node> nodes = file.nodes(page, level);
      for (Node node : nodes.subList(start(nodes, level, key), nodes.size())) {
        byte[] found = level == 0 ? node.key().clone() : ceilingKey(node, level - 1, key);
        if (found != null) {
          return found;
        }
      }
      return null;
    }

    /** The highest key below this one, null if there is none. */
    public byte @Nullable [] lowerKey(byte[] key) throws IOException {
      return lowerKey(root, height, key);
    }

    private byte @Nullable [] lowerKey(Node page, int level, byte[] key) throws IOException {
      List<Node> nodes = file.nodes(page, level);
      int at = start(nodes, level, key);
      if (level == 0) {
        return at == 0 ? null : nodes.get(at - 1).key().clone();
      }
      byte[] lower = lowerKey(nodes.get(at), level - 1, key);
      return lower != null || at == 0 ? lower : lowerKey(nodes.get(at - 1), level - 1, key);
    }

    /** The index of the first node that may hold this key or a higher one. */
    static int start(List<Node> nodes, int level, byte[] key) {
      int at = level == 0 ? Node.search(nodes, key) : Node.childIndex(nodes, key);
      return at < 0 ? -at - 1 : at;
    }
  }
}
