package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Backoff;
import dev.ashlar.protocol.internal.damage.LostBytes;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.rpc.PayloadPool;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of a file range in order, fetched ahead and in parallel across extents of any policy.
 * Hands out the memory in which they arrived, without copying. For one thread.
 */
public final class ContentStream implements AutoCloseable {
  /** Bytes of one block asked for in one request. */
  private static final int PIECE_BYTES = PayloadPool.MAX_PIECE_BYTES;

  /** Bounds the requests in flight when extents are tiny. */
  private static final int MAX_SEGMENTS = 256;

  /** With at most this many segments ahead, each is replaced as soon as it has been read. */
  private static final int MIN_BURST = 16;

  /** The smallest read-ahead; it doubles with each read. */
  private static final long MIN_AHEAD = 256 << 10;

  /**
   * How long an undecodable range is retried, unless the masters know that it is lost. Servers may
   * be restarting, and the masters may offer further copies once they have learned of the damage.
   */
  private static final Duration RETRY_PERIOD = Duration.ofSeconds(5);

  private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(256 << 10).asReadOnlyBuffer();

  /** Part of one extent and the read that fetches it; a hole has none. */
  private record Segment(Extent extent, @Nullable RangeRead range) {}

  private final ClientServices services;
  private final ExtentSource source;
  private final String name;
  private final ReadDriver driver;
  private final long end;
  private final long maxAhead;
  private final ArrayDeque<Segment> window = new ArrayDeque<>();
  private long ahead;
  private long position;
  private long nextStart;

  /**
   * The bytes from {@code from} to {@code end}.
   *
   * @param needed how many of them the caller is sure to read
   */
  public ContentStream(
      ClientServices services, ExtentSource source, String name, long from, long end, long needed) {
    this.services = services;
    this.source = source;
    this.name = name;
    this.driver = new ReadDriver(services);
    this.position = from;
    this.nextStart = from;
    this.end = end;
    this.maxAhead = Math.max(1, services.config().readAheadBytes());
    // A segment is half the read-ahead, so a large read takes few requests from the start.
    this.ahead = Math.min(maxAhead, Math.max(MIN_AHEAD, 2 * Math.min(needed, maxAhead)));
  }

  /** The bytes after the position that have been requested. */
  long prefetchedBytes() {
    return nextStart - position;
  }

  /** The offset of the next byte. */
  public long position() {
    return position;
  }

  /**
   * The next bytes, at least one and at most {@code limit}; none at the end. The buffers are valid
   * until the next call.
   */
  public List<ByteBuffer> next(long limit) throws AshlarException {
    if (!window.isEmpty() && window.getFirst().extent().end() <= position) {
      release(window.remove());
    }
    if (position >= end) {
      return List.of();
    }
    fill(limit);
    Segment head = awaitHead();
    ahead = Math.min(maxAhead, ahead * 2);
    long count = Math.min(limit, head.extent().end() - position);
    RangeRead range = head.range();
    List<ByteBuffer> views =
        range == null
            ? zeros(count)
            : views(range, head.extent().slice(position, position + count));
    for (ByteBuffer view : views) {
      position += view.remaining();
    }
    return views;
  }

  /** Copies the next {@code count} bytes, which must lie before the end. */
  public void copyTo(ByteBuffer target, int count) throws AshlarException {
    long until = position + count;
    while (position < until) {
      next(until - position).forEach(target::put);
    }
  }

  /** Discards the bytes before {@code offset}. */
  public void skipTo(long offset) throws AshlarException {
    while (position < offset) {
      var _ = next(offset - position);
    }
  }

  /**
   * Starts the segment at the position, and further ones as read-ahead and memory allow. Many tiny
   * segments are started in bursts, so that their requests form batches.
   */
  private void fill(long limit) throws AshlarException {
    long until = position + Math.min(end - position, Math.max(ahead, Math.min(limit, maxAhead)));
    boolean manyAhead =
        window.size() > MIN_BURST
            && (window.size() > MAX_SEGMENTS / 2 || nextStart - position > (until - position) / 2);
    boolean started = !manyAhead;
    while (started && nextStart < until && window.size() < MAX_SEGMENTS) {
      started = tryStart(firstStripes(source.at(nextStart).clip(nextStart, end)));
    }
  }

  /** The leading part of an extent that one request per block fetches. */
  private Extent firstStripes(Extent extent) {
    if (extent.isHole()) {
      return extent;
    }
    Policy policy = extent.chunk().policy();
    long stripe = policy.stripeBytes();
    long stripes = Math.clamp(ahead / 2 / stripe, 1, Math.max(1, PIECE_BYTES / policy.cellBytes()));
    long length = Math.min(extent.length(), stripes * stripe - extent.chunkOffset() % stripe);
    return extent.slice(extent.offset(), extent.offset() + length);
  }

  /** Returns false if memory is short. The first segment always starts. */
  private boolean tryStart(Extent extent) throws AshlarException {
    if (extent.isHole()) {
      window.add(new Segment(extent, null));
    } else {
      extent.chunk().requireReadable(extent.chunkOffset(), extent.length());
      Policy policy = extent.chunk().policy();
      RangeRead range =
          new RangeRead(
              policy,
              services.codes().of(policy),
              extent.chunk().place(),
              extent.chunkOffset(),
              extent.chunkOffset() + extent.length());
      if (window.isEmpty()) {
        services.readAhead().acquire(range.memory());
      } else if (!services.readAhead().tryAcquire(range.memory())) {
        return false;
      }
      window.add(new Segment(extent, range));
      driver.start(range);
    }
    nextStart = extent.end();
    return true;
  }

  /** Waits for the first segment, following its bytes if they have moved. */
  private Segment awaitHead() throws AshlarException {
    World world = services.world();
    long deadline =
        world.nanoTime()
            + Math.min(RETRY_PERIOD.toNanos(), services.config().blockTimeout().toNanos());
    Backoff backoff = new Backoff(10, 1_000);
    boolean confirmed = false; // the source named the same chunk again after a failure
    while (true) {
      Segment head = window.getFirst();
      RangeRead range = head.range();
      if (range == null) {
        driver.flush();
        return head;
      }
      driver.await(range);
      if (range.done()) {
        if (driver.takePlacesMoved() || mayHaveHealed(range)) {
          source.refreshSoon(position);
        }
        return head;
      }
      Extent failed = head.extent();
      long limit = failed.end();
      long sliceEnd =
          position + BlockLayout.SLICE_BYTES - failed.chunkOffset() % BlockLayout.SLICE_BYTES;
      boolean damageIsKnown = range.place().lostBlocks() != 0;
      List<Range> lost = limit > sliceEnd ? List.of() : range.lostRanges();
      boolean hopeless = damageIsKnown && !lost.isEmpty();
      if (limit > sliceEnd) {
        if (confirmed || damageIsKnown) {
          // Blocks that are damaged in different places can still be decoded slice by slice.
          limit = sliceEnd;
          ahead = 1;
        }
      } else if (confirmed && world.nanoTime() - deadline > 0) {
        throw unreadable(failed, range, lost);
      } else if (confirmed && !hopeless) {
        Waits.sleep(world, backoff.nextMs(world.random()));
      }
      releaseAll();
      Extent fresh = source.refresh(position).clip(position, limit);
      confirmed = !fresh.isHole() && fresh.chunk().id() == failed.chunk().id();
      if (hopeless && confirmed && isUnchanged(range.place(), fresh.chunk().place())) {
        throw unreadable(failed, range, lost);
      }
      var _ = tryStart(firstStripes(fresh));
    }
  }

  private static boolean isUnchanged(ChunkPlace before, ChunkPlace after) {
    return before.version() == after.version()
        && before.lostBlocks() == after.lostBlocks()
        && before.blocks().equals(after.blocks());
  }

  /** Whether decoding stood in for a block that had no server when its location was fetched. */
  private static boolean mayHaveHealed(RangeRead range) {
    return range.decodedBlocks() > 0
        && !range.place().blocks().stream().allMatch(BlockPlace::reachable);
  }

  /** The error for a slice whose bytes are in one of the {@code lost} ranges, or else are away. */
  private AshlarException unreadable(Extent extent, RangeRead range, List<Range> lost)
      throws AshlarException {
    Policy policy = extent.chunk().policy();
    Range inFile = new Range(source.fileOffset(extent.offset()), lostLength(extent, lost));
    String message =
        String.format(
            Locale.ROOT,
            "Bytes %d to %d of %s cannot be read: fewer than %d of the %d blocks of chunk %x are readable (%s). ",
            inFile.offset(),
            inFile.offset() + inFile.length(),
            name,
            policy.k(),
            policy.width(),
            extent.chunk().id(),
            range.describeFailures());
    return lost.isEmpty()
        ? new AshlarException(
            ErrorCode.DATA_AWAY,
            message
                + "They are not lost: bring back the servers that do not answer ('ashlar status'), or open their ports to this host ('ashlar doctor'), then read it again")
        : new AshlarException(
            ErrorCode.DATA_LOST,
            message
                + "Bring back the disks that held them if you can; 'ashlar fsck' lists the affected files",
            new LostBytes(extent.chunk().id(), lost, inFile));
  }

  /** The length of a failed slice, together with the lost bytes that follow it in its extent. */
  private long lostLength(Extent slice, List<Range> lost) throws AshlarException {
    for (Range range : lost) {
      long length = range.offset() + range.length() - slice.chunkOffset();
      if (length > 0) {
        Extent whole = source.at(slice.offset()).clip(slice.offset(), end);
        boolean unmoved = !whole.isHole() && whole.chunk().id() == slice.chunk().id();
        return Math.min(length, (unmoved ? whole : slice).length());
      }
    }
    return slice.length();
  }

  /** Read-only zeros: at most {@code count} bytes, and at most a few MiB. */
  private static List<ByteBuffer> zeros(long count) {
    List<ByteBuffer> views = new ArrayList<>();
    for (long left = count; left > 0 && views.size() < 16; left -= ZEROS.capacity()) {
      views.add(ZEROS.slice(0, (int) Math.min(left, ZEROS.capacity())));
    }
    return views;
  }

  /** The fetched bytes of an extent, cell by cell. */
  private static List<ByteBuffer> views(RangeRead range, Extent extent) {
    Policy policy = extent.chunk().policy();
    List<ByteBuffer> views = new ArrayList<>();
    int cell = policy.cellBytes();
    long to = extent.chunkOffset() + extent.length();
    for (long at = extent.chunkOffset(); at < to; ) {
      long stripe = at / policy.stripeBytes();
      int inStripe = (int) (at % policy.stripeBytes());
      int inCell = inStripe % cell;
      int length = (int) Math.min(cell - inCell, to - at);
      views.add(range.content(inStripe / cell, stripe * cell + inCell, length));
      at += length;
    }
    return views;
  }

  private void release(Segment segment) {
    RangeRead range = segment.range();
    if (range != null) {
      driver.end(range);
      services.readAhead().release(range.memory());
    }
  }

  private void releaseAll() {
    window.forEach(this::release);
    window.clear();
  }

  @Override
  public void close() {
    releaseAll();
    driver.close();
  }
}
