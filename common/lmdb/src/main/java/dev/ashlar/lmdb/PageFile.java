package dev.ashlar.lmdb;

import static dev.ashlar.lmdb.LmdbFile.BRANCH;
import static dev.ashlar.lmdb.LmdbFile.HEADER;
import static dev.ashlar.lmdb.LmdbFile.LEAF;
import static dev.ashlar.lmdb.LmdbFile.OVERFLOW;
import static dev.ashlar.lmdb.LmdbFile.PAGE_KIND;
import static dev.ashlar.lmdb.LmdbFile.PAGE_NUMBER;

import dev.ashlar.lmdb.LmdbFile.Damaged;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes the pages of an LMDB file with system calls. Any thread may read, but not a page
 * that is being written. A page that cannot be read counts as {@link Damaged}, and so does a branch
 * or a leaf that is out of order or has changed behind this class.
 */
final class PageFile implements Closeable {
  private static final int CONCURRENT_READS = 4;
  private static final int CACHED_PAGES = 32;

  private record Cached(int number, List<Node> nodes) {}

  final int pageBytes;
  final PageChecksums checksums = new PageChecksums();
  private final Path path;

  /** Not a FileChannel, because interrupting one reader would close it for all. */
  private final List<RandomAccessFile> readers = new ArrayList<>();

  private final AtomicReferenceArray<@Nullable Cached> cache =
      new AtomicReferenceArray<>(CACHED_PAGES);
  private final PageWriter writer;

  /** Takes ownership of the writer. */
  PageFile(Path path, int pageBytes, PageWriter writer) throws IOException {
    this.path = path;
    this.pageBytes = pageBytes;
    this.writer = writer;
    try {
      while (readers.size() < CONCURRENT_READS) {
        readers.add(new RandomAccessFile(path.toFile(), "r"));
      }
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  /** The nodes of a child at a height above the leaves. The list must not be changed. */
  List<Node> nodes(Node child, int height) throws Damaged {
    List<Node> unwritten = child.unwritten();
    if (unwritten != null) {
      return unwritten;
    }
    int number = child.length();
    Cached cached = cache.get(Math.floorMod(number, CACHED_PAGES));
    if (cached == null || cached.number != number) {
      ByteBuffer page = read(number, height == 0 ? LEAF : BRANCH, pageBytes);
      try {
        cached = new Cached(number, Node.decode(page, height == 0));
      } catch (RuntimeException e) {
        throw damaged(number);
      }
      if (!isInOrder(cached.nodes, height) || !checksums.matches(number, page)) {
        throw damaged(number);
      }
      cache.set(number % CACHED_PAGES, cached);
    }
    return cached.nodes;
  }

  /** A branch ignores its first key. */
  private static boolean isInOrder(List<Node> nodes, int height) {
    int first = height == 0 ? 0 : 1;
    for (int i = first + 1; i < nodes.size(); i++) {
      if (Arrays.compareUnsigned(nodes.get(i - 1).key(), nodes.get(i).key()) >= 0) {
        return false;
      }
    }
    return nodes.size() > first;
  }

  byte[] value(Node entry) throws Damaged {
    if (entry.overflowPage() == 0) {
      return entry.data().clone();
    }
    if (entry.length() < 0 || entry.length() > LmdbTable.MAX_VALUE_BYTES) {
      throw damaged(entry.overflowPage());
    }
    int end = HEADER + entry.length();
    return LmdbFile.range(read(entry.overflowPage(), OVERFLOW, end), HEADER, end);
  }

  private ByteBuffer read(int number, int kind, int length) throws Damaged {
    byte[] bytes = new byte[length];
    ByteBuffer page = LmdbFile.littleEndian(bytes);
    RandomAccessFile file = readers.get(Math.floorMod(number, CONCURRENT_READS));
    try {
      synchronized (file) {
        file.seek((long) number * pageBytes);
        file.readFully(bytes);
      }
    } catch (IOException e) {
      throw new Damaged("page " + number + " of " + path + " cannot be read: " + e);
    }
    if (page.getLong(PAGE_NUMBER) != number || page.getChar(PAGE_KIND) != kind) {
      throw damaged(number);
    }
    return page;
  }

  private Damaged damaged(int number) {
    return new Damaged("page " + number + " of " + path + " is damaged");
  }

  /** Completes the header of a page or a run of pages, and writes it. */
  void write(int number, int kind, ByteBuffer page) throws IOException {
    cache.set(number % CACHED_PAGES, null);
    page.clear().putLong(PAGE_NUMBER, number).putChar(PAGE_KIND, (char) kind);
    if (kind == BRANCH || kind == LEAF) {
      checksums.written(number, page);
    }
    writer.write((long) number * pageBytes, page);
  }

  void sync() throws IOException {
    writer.sync();
  }

  /** Waits for the reads in progress, whose descriptors must not be reused meanwhile. */
  @Override
  public void close() throws IOException {
    try (writer) {
      for (RandomAccessFile file : readers) {
        synchronized (file) {
          file.close();
        }
      }
    }
  }
}
