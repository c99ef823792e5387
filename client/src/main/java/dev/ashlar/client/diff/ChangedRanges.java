package dev.ashlar.client.diff;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.read.ExtentPage;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentRequest;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * Finds the ranges in which two file versions may differ by comparing their extents, without
 * reading data. A concurrent relocation can only add ranges. Both versions must stay readable.
 */
public final class ChangedRanges {
  /** A range in which each file has either data or a hole. */
  public record Range(long offset, long length, boolean hadData, boolean hasData) {
    /** The offset after the last byte of the range. */
    public long end() {
      return offset + length;
    }
  }

  private final Cursor before;
  private final Cursor after;
  private final long size;
  private long at;

  /**
   * Compares two versions of a file.
   *
   * @param before null for an empty file
   */
  public ChangedRanges(AshlarFileSystem fs, @Nullable Attr before, Attr after) {
    this.before = new Cursor(fs, before);
    this.after = new Cursor(fs, after);
    size = after.size();
  }

  /** The next range within the size of the second file; null after the last. */
  public @Nullable Range next() throws AshlarException {
    while (at < size) {
      long start = at;
      before.seek(start);
      after.seek(start);
      at = Math.min(size, Math.min(before.end, after.end));
      if (before.chunk != after.chunk || before.shift != after.shift) {
        return new Range(start, at - start, before.chunk != 0, after.chunk != 0);
      }
    }
    return null;
  }

  /** The chunk that stores the last returned range of the second file. */
  public long chunk() {
    return after.chunk;
  }

  /** The offset of that range in its chunk, minus its offset in the file. */
  public long shift() {
    return after.shift;
  }

  /** Tracks the extent or hole at an offset that only moves forward. */
  private static final class Cursor {
    private final AshlarFileSystem fs;
    private final @Nullable Attr file;
    private final Deque<Extent> page = new ArrayDeque<>();
    long end;

    /** 0 for a hole. */
    long chunk;

    /** The offset in the chunk minus that in the file. */
    long shift;

    Cursor(AshlarFileSystem fs, @Nullable Attr file) {
      this.fs = fs;
      this.file = file;
    }

    void seek(long offset) throws AshlarException {
      if (file == null) {
        end = Long.MAX_VALUE;
        return;
      }
      while (!page.isEmpty() && page.getFirst().end() <= offset) {
        page.remove();
      }
      if (page.isEmpty()) {
        ExtentRequest.GetExtents request =
            new ExtentRequest.GetExtents(
                file.inode(), file.version(), offset, Long.MAX_VALUE, ExtentPage.LARGE, 0);
        page.addAll(ExtentPage.of(fs.internal().extents(request), offset).extents());
      }
      Extent extent = page.getFirst();
      end = extent.end();
      chunk = extent.isHole() ? 0 : extent.chunk().id();
      shift = extent.isHole() ? 0 : extent.chunkOffset() - extent.offset();
    }
  }
}
