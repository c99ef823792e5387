package dev.ashlar.chunkserver.store.log;

import dev.ashlar.chunkserver.store.io.SegmentFile;
import dev.ashlar.protocol.AshlarException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the record headers of one segment. It collects invalid ranges as damage and resumes
 * at the next valid record. Not thread-safe.
 */
public final class SegmentScanner {
  private static final int WINDOW = 32 << 10;
  private static final int PAGE = 4096;

  private final SegmentFile file;
  private final long disk;
  private final int segment;
  private final long size;
  private final List<Extent> damage = new ArrayList<>();
  private final ByteBuffer window = ByteBuffer.allocateDirect(WINDOW);
  private final int maxUnreadablePages;
  private int unreadable;
  private long windowStart;
  private long position;

  /** Whether the last position held no record. */
  private boolean searching;

  /**
   * @param from the position of the first record
   * @param size the end of the range to scan
   * @param maxUnreadablePages the number of unreadable pages to tolerate before the scan fails
   */
  public SegmentScanner(
      SegmentFile file, long disk, int segment, long from, long size, int maxUnreadablePages) {
    this.file = file;
    this.disk = disk;
    this.segment = segment;
    this.size = size;
    this.position = from;
    this.maxUnreadablePages = maxUnreadablePages;
    window.limit(0);
  }

  /**
   * Returns the next valid record whose payload lies within the file, or null at the end. The
   * record is valid until the next call.
   */
  public @Nullable LogRecord next() throws IOException {
    long bad = -1;
    while (position < size) {
      LogRecord found = recordAt(position);
      searching = found == null;
      if (found != null) {
        noteDamage(bad, position);
        position = LogAddress.position(found.next());
        return found;
      }
      bad = bad < 0 ? position : bad;
      position += 8;
    }
    noteDamage(bad, size);
    return null;
  }

  /** The ranges found so far that hold no valid record. */
  public List<Extent> damage() {
    return damage;
  }

  /** The number of unreadable pages found so far. */
  public int unreadable() {
    return unreadable;
  }

  private void noteDamage(long from, long to) {
    if (from >= 0 && from < to) {
      damage.add(new Extent(LogAddress.of(segment, from), (int) (to - from)));
    }
  }

  private @Nullable LogRecord recordAt(long at) throws IOException {
    if (!inWindow(at, LogRecord.SMALL_HEADER) && at + LogRecord.SMALL_HEADER > size) {
      return null;
    }
    fill(at, LogRecord.SMALL_HEADER);
    int header = LogRecord.headerBytes(window.position((int) (at - windowStart)));
    if (header == 0 || at + header > size) {
      return null;
    }
    fill(at, header);
    LogRecord found =
        LogRecord.read(window.position((int) (at - windowStart)), disk, LogAddress.of(segment, at));
    return found != null && LogAddress.position(found.payload()) + found.payloadBytes() <= size
        ? found
        : null;
  }

  private boolean inWindow(long at, int length) {
    return at >= windowStart && at + length <= windowStart + window.limit();
  }

  private void fill(long at, int length) throws IOException {
    if (!inWindow(at, length)) {
      window.clear();
      // After a jump over a large record, read only one header; otherwise fill the whole window.
      window.limit((int) Math.min(size - at, searching || length > PAGE ? WINDOW : PAGE));
      int read = read(at);
      if (read < Math.min(length, size - at)) {
        throw new IOException(
            "Segment "
                + SegmentName.of(segment)
                + " ended at "
                + (at + read)
                + " while it was read");
      }
      window.flip();
      windowStart = at;
    }
  }

  /**
   * Fills the window, substituting zeros for unreadable pages. Returns the number of bytes read.
   */
  private int read(long at) throws IOException {
    int end = window.limit();
    boolean whole = true;
    while (window.position() < end) {
      int from = window.position();
      window.limit(whole ? end : Math.min(end, from + PAGE - (int) ((at + from) % PAGE)));
      try {
        if (file.read(window, at + from) < window.limit() - from) {
          return window.position();
        }
      } catch (AshlarException | ClosedChannelException e) {
        throw e; // not a sign of damage
      } catch (IOException e) {
        if (unreadable >= maxUnreadablePages) {
          throw e;
        }
        window.position(from);
        if (whole) {
          whole = false; // from here on page by page
          continue;
        }
        unreadable++;
        while (window.hasRemaining()) {
          window.put((byte) 0);
        }
      }
    }
    return end;
  }
}
