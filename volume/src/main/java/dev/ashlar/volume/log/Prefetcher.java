package dev.ashlar.volume.log;

import dev.ashlar.protocol.AshlarException;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Reads the log ahead of a sequential reader, in large windows. The reader may skip footers, and
 * its concurrent requests may arrive out of order. Positions in the log are never rewritten, so a
 * window cannot become stale; like any read, it may show a punched segment as zeros. Thread-safe.
 */
public final class Prefetcher {
  private static final int MAX_WINDOWS = 9;

  /** A window's chunk has its data on only k disks, so it takes several to keep all disks busy. */
  private static final int WINDOWS_AHEAD = 6;

  /** Holds a chunk of a sequential writer: 4 MiB and its footers. */
  private static final int MAX_WINDOW_BYTES = (4 << 20) + (256 << 10);

  private static final int MIN_WINDOW_BYTES = 256 << 10;

  /**
   * The windows take at most this share of the volume's memory. A single volume of a default
   * gateway then gets the largest windows, even if the extent cache is full.
   */
  private static final int MEMORY_PERCENT = 30;

  /** A read this close to the furthest one belongs to the same run. */
  private static final long NEAR_BYTES = 16 << 20;

  /** Read-ahead starts once a run has read so much more than it skipped. */
  private static final long MIN_CREDIT_BYTES = 1 << 20;

  /** The run moves to where so much was read in a row, as at the end of a defragmented range. */
  private static final long JUMP_BYTES = 2 << 20;

  /** A failed window has made its readers wait in vain, so read-ahead pauses. */
  private static final long PAUSE_NS = 30_000_000_000L;

  private static final class Window {
    final long start;
    final ByteBuffer bytes;
    final CompletableFuture<Boolean> loaded = new CompletableFuture<>();
    int readers;

    Window(long start, ByteBuffer bytes) {
      this.start = start;
      this.bytes = bytes;
    }

    long end() {
      return start + bytes.limit();
    }
  }

  private final LogSource log;
  private final BaseSource.Resources resources;
  private final NavigableMap<Long, Window> windows = new TreeMap<>();
  private int windowBytes;

  /** The size of the windows' buffers. Changed under this object's monitor. */
  private volatile long heldBytes;

  /** The end of the furthest read of the current run. */
  private long frontier;

  /**
   * The bytes that the run has read, less half of those that it skipped and those read elsewhere.
   */
  private long credit;

  /**
   * The latest reads far from the run, if they are near each other and the run has not advanced.
   */
  private long strayBytes;

  private long strayEnd;

  private long idleFrontier;

  /** Set while a background task looks for the ends of windows, which may ask the leader. */
  private boolean planning;

  private @Nullable Long failedNs;

  public Prefetcher(LogSource log, BaseSource.Resources resources) {
    this.log = log;
    this.resources = resources;
  }

  /**
   * Notes a read of committed bytes, and fills as much of {@code target} as was read ahead.
   *
   * @return the offset of the first byte that is still to be read
   */
  public long read(long offset, ByteBuffer target) {
    noteRead(offset, target.remaining());
    return copy(offset, target);
  }

  /** Notes a read of committed bytes, and reads ahead if it continues a run. */
  public void noteRead(long offset, int length) {
    if (beginPlanning(offset, length) && !tryStart(this::startWindows)) {
      endPlanning();
    }
  }

  /** Like {@link #read}, for a part of a range that has been noted. */
  public long copy(long offset, ByteBuffer target) {
    long at = offset;
    for (Window window = acquire(at, target); window != null; window = acquire(at, target)) {
      try {
        // The wait is bounded by the deadline of the read that loads the window.
        if (!window.loaded.join()) {
          break;
        }
        int count = (int) Math.min(target.remaining(), window.end() - at);
        target.put(window.bytes.slice((int) (at - window.start), count));
        at += count;
      } finally {
        release(window);
      }
    }
    return at;
  }

  /** Notes a read, and returns whether further windows are to be started. */
  private synchronized boolean beginPlanning(long offset, int length) {
    if (!extendsRun(offset, length) || planning || isPaused()) {
      return false;
    }
    long share = resources.memoryBytes().getAsLong() / 100 * MEMORY_PERCENT / MAX_WINDOWS;
    int size = (int) Math.min(MAX_WINDOW_BYTES, share - share % MIN_WINDOW_BYTES);
    if (size != windowBytes) {
      dropWindows();
      windowBytes = size;
    }
    planning = nextGap() != null;
    return planning;
  }

  private synchronized void endPlanning() {
    planning = false;
  }

  private void startWindows() {
    try {
      for (RangeSet.Range gap = nextGap(); gap != null; gap = nextGap()) {
        Window window =
            addWindow(gap.start(), log.alignedLength(gap.start(), (int) (gap.end() - gap.start())));
        if (window == null) {
          return;
        }
        if (!tryStart(() -> load(window))) {
          window.loaded.complete(false);
        }
      }
    } catch (AshlarException e) {
      pause(); // read-ahead is optional; a read that needs these extents gets the error itself
    } finally {
      endPlanning();
    }
  }

  private boolean tryStart(Runnable task) {
    try {
      resources.readers().execute(task);
      return true;
    } catch (RuntimeException | OutOfMemoryError e) { // no thread could be started
      return false;
    }
  }

  /** The range that the next window may cover; null if enough lies ahead for a run this long. */
  private synchronized RangeSet.@Nullable Range nextGap() {
    long start = frontier;
    int ahead = -1; // the reader is in the first
    for (Window window = windowAt(start); window != null; window = windowAt(start)) {
      start = window.end();
      ahead++;
    }
    Long next = windows.higherKey(start);
    long end = Math.min(start + windowBytes, next == null ? log.size() : next);
    boolean enough = ahead >= WINDOWS_AHEAD || start - frontier >= 2 * credit;
    return isPaused() || end <= start || enough ? null : new RangeSet.Range(start, end);
  }

  private synchronized @Nullable Window addWindow(long start, int length) {
    ByteBuffer buffer = freeBuffer();
    if (buffer == null) {
      return null;
    }
    Window window = new Window(start, buffer.clear().limit(length));
    windows.put(start, window);
    heldBytes = (long) windows.size() * windowBytes;
    return window;
  }

  private @Nullable Window windowAt(long offset) {
    Map.Entry<Long, Window> found = windows.floorEntry(offset);
    return found != null && offset < found.getValue().end() ? found.getValue() : null;
  }

  /** Updates the run, and returns whether this read has advanced a sequential one. */
  private boolean extendsRun(long offset, int length) {
    long end = offset + length;
    if (Math.abs(offset - frontier) > NEAR_BYTES) {
      strayBytes = length + (Math.abs(offset - strayEnd) <= NEAR_BYTES ? strayBytes : 0);
      strayEnd = end;
      credit -= length;
      if (strayBytes >= JUMP_BYTES && credit > 0) { // the reader goes on elsewhere in the log
        strayBytes = 0;
        frontier = end;
        return credit >= MIN_CREDIT_BYTES;
      }
      if (credit <= 0) {
        credit = 0;
        frontier = end;
      }
      return false;
    }
    boolean advances = end > frontier;
    strayBytes = advances ? 0 : strayBytes;
    credit = Math.clamp(credit + length - Math.max(0, offset - frontier) / 2, 0, NEAR_BYTES);
    frontier = Math.max(frontier, end);
    return advances && credit >= MIN_CREDIT_BYTES;
  }

  /** A new buffer, or that of the unused window furthest from the run; null if all are needed. */
  private @Nullable ByteBuffer freeBuffer() {
    if (windows.size() < MAX_WINDOWS) {
      return ByteBuffer.allocate(windowBytes);
    }
    return windows.values().stream()
        .filter(window -> window.readers == 0 && window.loaded.isDone())
        .filter(window ->
            window.end() < frontier || window.start > frontier + (WINDOWS_AHEAD + 1L) * windowBytes)
        .max(Comparator.comparingLong(window -> Math.abs(window.start - frontier)))
        .map(window -> {
          windows.remove(window.start);
          return window.bytes;
        })
        .orElse(null);
  }

  private void load(Window window) {
    try {
      log.read(window.start, window.bytes.duplicate());
      window.loaded.complete(true);
    } catch (AshlarException e) {
      discard(window); // the reader that needs the damaged bytes gets the error itself
    } finally {
      window.loaded.complete(false);
    }
  }

  private synchronized void discard(Window failed) {
    pause();
    windows.remove(failed.start, failed);
    heldBytes = (long) windows.size() * windowBytes;
  }

  private synchronized void dropWindows() {
    windows.clear();
    heldBytes = 0;
  }

  /** Drops the windows if the volume's memory has shrunk, and returns the bytes that they take. */
  public long fitIntoMemory() {
    if (heldBytes > 0 && heldBytes > resources.memoryBytes().getAsLong() / 100 * MEMORY_PERCENT) {
      dropWindows();
    }
    return heldBytes;
  }

  private synchronized void pause() {
    failedNs = resources.clock().getAsLong();
  }

  private synchronized boolean isPaused() {
    return failedNs != null && resources.clock().getAsLong() - failedNs < PAUSE_NS;
  }

  private synchronized @Nullable Window acquire(long offset, ByteBuffer target) {
    Window window = target.hasRemaining() ? windowAt(offset) : null;
    if (window != null) {
      window.readers++;
    }
    return window;
  }

  private synchronized void release(Window window) {
    window.readers--;
  }

  /** Frees the windows unless a run has advanced since the last call. */
  public synchronized void releaseIfIdle() {
    if (frontier == idleFrontier) {
      dropWindows();
    }
    idleFrontier = frontier;
  }
}
