package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.rpc.PayloadPool;
import io.netty.buffer.ByteBuf;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The reads of one range from all sources of a rebuild, in flight or completed. Owns the buffers
 * until {@link #close}. Not thread-safe.
 */
final class RangeRead implements AutoCloseable {
  final long offset;
  final int length;
  private final RebuildPlan plan;
  private final Peers peers;
  private final BoundedWait wait;
  private final Map<Integer, CompletableFuture<ByteBuf>> reads = new HashMap<>();
  private final Map<List<Integer>, CompletableFuture<ByteBuf>> sums = new LinkedHashMap<>();

  /**
   * @param length the length of the range in the block that is being rebuilt
   */
  RangeRead(RebuildPlan plan, Peers peers, BoundedWait wait, long offset, int length) {
    this.wait = wait;
    this.plan = plan;
    this.peers = peers;
    this.offset = offset;
    this.length = length;
  }

  RangeRead part(long from, int bytes) {
    return new RangeRead(plan, peers, wait, from, bytes);
  }

  /**
   * Starts the read from a source, unless it has started or the range lies past the source's end.
   */
  void start(int index) {
    int bytes = plan.sourceBytes(index, offset, length);
    if (bytes > 0) {
      reads.computeIfAbsent(
          index,
          i -> peers.read(plan.place(i), plan.source(i), plan.task().token(), offset, bytes));
    }
  }

  /** Reads a single source, or asks the server of the first of several for their partial sum. */
  void start(List<Integer> summed) {
    if (summed.size() == 1) {
      start(summed.getFirst());
      return;
    }
    var request =
        new ChunkRequest.SumBlocks(
            plan.task(), toArray(plan.preferred()), toArray(summed), offset, length);
    sums.put(summed, peers.sum(plan.place(summed.getFirst()), request));
  }

  private static int[] toArray(List<Integer> indexes) {
    return indexes.stream().mapToInt(Integer::intValue).toArray();
  }

  /** Completes when all reads that were started have succeeded or failed. */
  CompletableFuture<Void> arrived() {
    return CompletableFuture.allOf(reads.values().toArray(CompletableFuture[]::new));
  }

  /**
   * Waits for the bytes of a source. The buffer is valid until this object is closed, and empty if
   * the read was not started.
   */
  ByteBuffer unverified(int index) throws AshlarException {
    CompletableFuture<ByteBuf> read = reads.get(index);
    return read == null
        ? ByteBuffer.allocate(0)
        : await(read, plan.sourceBytes(index, offset, length));
  }

  private ByteBuffer await(CompletableFuture<ByteBuf> read, int expected) throws AshlarException {
    ByteBuf bytes = read.state() == Future.State.SUCCESS ? read.resultNow() : wait.await(read);
    if (bytes.readableBytes() != expected) {
      throw new AshlarException(
          ErrorCode.INTERNAL,
          bytes.readableBytes() + " bytes were received instead of " + expected);
    }
    return bytes.nioBuffer();
  }

  /** Adds up the reads and the partial sums that were started. The caller releases the result. */
  ByteBuf total(RangeDecoder decoder) throws AshlarException {
    Map<Integer, ByteBuffer> bytes = new HashMap<>();
    for (int index : plan.preferred()) {
      bytes.put(index, unverified(index));
    }
    List<ByteBuffer> parts = new ArrayList<>();
    for (CompletableFuture<ByteBuf> sum : sums.values()) {
      parts.add(await(sum, length));
    }
    ByteBuf total = decoder.decode(bytes, length);
    for (ByteBuffer part : parts) {
      ByteBuf next = PayloadPool.buffer(length).writerIndex(length);
      ErasureCode.difference(
          MemorySegment.ofBuffer(total.nioBuffer()),
          MemorySegment.ofBuffer(part),
          MemorySegment.ofBuffer(next.nioBuffer()),
          length);
      total.release();
      total = next;
    }
    return total;
  }

  /** Waits for the source's bytes and verifies every slice. */
  ByteBuffer take(Source s) throws AshlarException {
    start(s.index());
    ByteBuffer view = unverified(s.index());
    int[] crcs = Checksums.slices(view);
    int first = (int) (offset / BlockLayout.SLICE_BYTES);
    for (int i = 0; i < crcs.length; i++) {
      if (crcs[i] != s.crcs()[first + i]) {
        throw new AshlarException(
            ErrorCode.CORRUPT,
            plan.source(s.index()) + ": slice " + (first + i) + " does not match its checksum");
      }
    }
    return view;
  }

  /** The sources whose read or partial sum has timed out. */
  List<Integer> timedOut() {
    return Stream.concat(
            reads.keySet().stream().filter(index -> hasTimedOut(reads.get(index))),
            sums.keySet().stream().filter(all -> hasTimedOut(sums.get(all))).flatMap(List::stream))
        .toList();
  }

  private static boolean hasTimedOut(@Nullable Future<?> read) {
    return read != null
        && read.state() == Future.State.FAILED
        && read.exceptionNow() instanceof AshlarException e
        && e.code() == ErrorCode.TIMEOUT;
  }

  /** Releases the received buffers now, and the outstanding ones when they arrive. */
  @Override
  public void close() {
    Stream.concat(reads.values().stream(), sums.values().stream())
        .forEach(read -> {
          var _ = read.thenAccept(ByteBuf::release);
        });
    reads.clear();
    sums.clear();
  }
}
