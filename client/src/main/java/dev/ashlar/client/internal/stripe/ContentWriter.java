package dev.ashlar.client.internal.stripe;

import dev.ashlar.client.internal.buffer.BufferPool;
import dev.ashlar.client.internal.read.ContentStream;
import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.read.StoredChunk;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.rpc.PayloadPool;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.ScatteringByteChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Turns a byte stream into sealed chunks. It cuts the stream into stripes and encodes them, while
 * earlier stripes are sent to the chunk servers and earlier chunks are sealed. It commits nothing.
 *
 * <p>After a call has failed, bytes may be missing, and only {@link #handOver} and {@link #close}
 * may be called. The exception is an IOException of a source channel.
 *
 * <p>Not thread-safe. The calling thread does all the work; network threads only queue replies.
 */
public final class ContentWriter implements AutoCloseable {
  /** The maximum number of chunks in flight. */
  private static final int MAX_CHUNKS_IN_FLIGHT = 4;

  private final String name;
  private final Policy policy;
  private final StreamChunks places;
  private final StripeCoder coder;
  private final ChunkSender sender;
  private final int largestBatch;
  private long size;
  private int nextStripes = 1;
  private @Nullable ChunkWrite chunk;
  private @Nullable StripeBatch batch;

  /**
   * Creates a writer that has sent nothing.
   *
   * @param name the file's name, for messages
   */
  public ContentWriter(String name, ClientServices services, Policy policy, StreamChunks places)
      throws AshlarException {
    long memory = services.config().memoryBytes();
    long stripe = (long) policy.width() * policy.cellBytes();
    if (memory < 2 * stripe) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Policy "
              + policy
              + " needs "
              + ((2 * stripe) >> 20)
              + " MiB of memory to write "
              + name
              + ", but this client may use only "
              + (memory >> 20));
    }
    this.name = name;
    this.policy = policy;
    this.places = places;
    this.coder = new StripeCoder(policy, services.codes().of(policy));
    this.sender = new ChunkSender(name, services, policy, places);
    this.largestBatch = Math.max(1, pieceBytes(memory / policy.width()) / policy.cellBytes());
    services.pool().setAside(relocationBytes());
  }

  /**
   * Bytes of a block in one request. Fewer requests cost less CPU, but large batches displace the
   * data that is kept in case a chunk must be sent again.
   */
  private static int pieceBytes(long memoryPerBlock) {
    return memoryPerBlock >= BlockLayout.BLOCK_BYTES + 2L * PayloadPool.MAX_PIECE_BYTES
        ? PayloadPool.MAX_PIECE_BYTES
        : (int) Math.min(PayloadPool.SLOT_BYTES, memoryPerBlock / 4);
  }

  /**
   * The memory that relocating a chunk needs at a time: the parity of a batch, or one stripe that
   * is read back.
   */
  private long relocationBytes() {
    return Math.max(
        (long) policy.m() * BufferPool.sizeFor(largestBatch * policy.cellBytes()),
        (long) policy.width() * BufferPool.sizeFor(policy.cellBytes()));
  }

  /**
   * Hints how many bytes will follow. Without a hint the first batches are small, which saves
   * memory and costs requests.
   */
  public void expect(long bytes) {
    nextStripes = Math.clamp(Math.ceilDiv(bytes, policy.stripeBytes()), 1, largestBatch);
  }

  /** The position in the stream. */
  public long size() {
    return size;
  }

  /** The number of sealed chunks that {@link #takeSealed} has not yet returned. */
  public int sealedChunks() {
    return sender.sealedChunks();
  }

  /**
   * Removes and returns the chunks that can be committed now: all of them right after {@link
   * #seal}, otherwise a prefix.
   */
  public List<CommittedChunk> takeSealed() {
    return sender.takeSealed();
  }

  /** Writes all remaining bytes. */
  public void write(ByteBuffer source) throws AshlarException {
    while (source.hasRemaining()) {
      for (ByteBuffer space : space(source.remaining())) {
        int count = space.remaining();
        space.put(source.slice(source.position(), count));
        source.position(source.position() + count);
        filled(count);
      }
    }
  }

  public void write(List<ByteBuffer> sources) throws AshlarException {
    for (ByteBuffer source : sources) {
      write(source);
    }
  }

  /** Copies from a channel until it ends, at most {@code limit} bytes, and returns their number. */
  public long transferFrom(ReadableByteChannel source, long limit) throws IOException {
    long total = 0;
    while (total < limit) {
      ByteBuffer[] space = space((int) Math.min(limit - total, Integer.MAX_VALUE));
      long count =
          source instanceof ScatteringByteChannel scattering
              ? scattering.read(space)
              : source.read(space[0]);
      if (count < 0) {
        break;
      }
      filled((int) count);
      total += count;
    }
    return total;
  }

  /**
   * Returns buffers for up to {@code wanted} bytes of the current stripe, starting a batch or chunk
   * if necessary.
   */
  private ByteBuffer[] space(int wanted) throws AshlarException {
    while (true) {
      ChunkWrite current = chunk;
      StripeBatch filling = batch;
      if (current == null) {
        startChunk();
      } else if (filling == null) {
        batch = newBatch(current);
      } else if (filling.remaining() > 0) {
        return filling.space(wanted);
      } else {
        add(current, filling, current.length() + filling.bytes() == policy.chunkBytes());
      }
    }
  }

  private void filled(int count) throws AshlarException {
    size += count;
    StripeBatch filling = batch;
    if (filling != null && filling.filled(count)) {
      coder.code(filling, filling.lastStripe());
      sender.processReplies();
    }
  }

  private void add(ChunkWrite target, StripeBatch full, boolean last) {
    batch = null;
    if (last) {
      chunk = null;
    }
    target.add(full, last);
    sender.push(target);
  }

  private StripeBatch newBatch(ChunkWrite target) throws AshlarException {
    long left = policy.chunkBytes() - target.length();
    int stripes =
        (int)
            Math.min(
                Math.min(nextStripes, largestBatch),
                (left + policy.stripeBytes() - 1) / policy.stripeBytes());
    nextStripes = Math.min(largestBatch, nextStripes * 2);
    return sender.allocateBatch(target.length() / policy.k(), stripes, left);
  }

  private void startChunk() throws AshlarException {
    while (sender.inFlight() >= MAX_CHUNKS_IN_FLIGHT) {
      sender.awaitReplies();
    }
    ChunkPlace place = places.take(Math.toIntExact(size / policy.chunkBytes()));
    ChunkWrite started = new ChunkWrite(policy, place);
    sender.begin(started);
    chunk = started;
    size = place.index() * policy.chunkBytes() + started.length();
  }

  /**
   * Sends the whole stripes so far, and starts again with small batches. Returns the remaining
   * bytes, which are no longer part of the stream.
   */
  public ByteBuffer cutAtStripe() {
    nextStripes = 1;
    ChunkWrite current = chunk;
    StripeBatch filling = batch;
    if (current == null || filling == null) {
      return ByteBuffer.allocate(0);
    }
    ByteBuffer tail = filling.removePartialStripe();
    size -= tail.remaining();
    if (filling.bytes() > 0) {
      add(current, filling, current.length() + filling.bytes() == policy.chunkBytes());
    } else {
      batch = null;
      filling.free();
    }
    return tail;
  }

  /** Waits until other writers can have the memory of all stripes that were sent. */
  public void awaitSent() throws AshlarException {
    sender.awaitBatches();
  }

  /** Sends and seals all bytes so far. On return they are durable, but not committed. */
  public void seal() throws AshlarException {
    finishChunk();
    while (sender.inFlight() > 0) {
      sender.awaitReplies();
    }
  }

  /** Sends the rest of the current chunk. */
  private void finishChunk() {
    ChunkWrite current = chunk;
    StripeBatch filling = batch;
    if (current == null) {
      return;
    }
    if (filling != null && filling.bytes() > 0) {
      if (filling.hasPartialStripe()) {
        coder.code(filling, filling.lastStripe());
      }
      add(current, filling, true);
      return;
    }
    batch = null;
    chunk = null;
    if (filling != null) {
      filling.free();
    }
    if (current.length() == 0) {
      sender.drop(current);
    } else {
      current.finish();
      sender.push(current);
    }
  }

  /** Receives bytes at an offset of the file. */
  public interface Sink {
    void write(long offset, ByteBuffer bytes) throws AshlarException;
  }

  /** Prepares another writer, given the chunks that can be committed. */
  public interface Successor {
    Sink takeOver(List<CommittedChunk> sealed) throws AshlarException;
  }

  /**
   * After a failed call, passes every byte taken so far on to another writer.
   *
   * @param discard gets the index of each abandoned chunk as soon as its blocks are not needed,
   *     because the successor may need their space
   */
  public void handOver(ClientServices services, Successor successor, IntConsumer discard)
      throws AshlarException {
    List<ChunkWrite> inMemory = new ArrayList<>();
    List<ChunkWrite> onServers = new ArrayList<>();
    for (ChunkWrite rest : sender.abandon()) {
      (rest.batches().stream().allMatch(StripeBatch::inMemory) ? inMemory : onServers).add(rest);
    }
    inMemory.forEach(rest -> discard.accept(rest.index()));
    Sink sink = successor.takeOver(sender.takeSealed());
    for (ChunkWrite rest : inMemory) { // memory first, because the successor needs it
      for (StripeBatch kept : rest.batches()) {
        pass(kept, rest.index() * policy.chunkBytes() + kept.blockOffset() * policy.k(), sink);
      }
    }
    if (batch != null) {
      pass(batch, size - batch.bytes(), sink);
    }
    for (ChunkWrite rest : onServers) {
      readBack(services, rest, sink);
      discard.accept(rest.index());
    }
  }

  private static void pass(StripeBatch batch, long offset, Sink sink) throws AshlarException {
    pass(batch.data(), offset, sink);
    batch.free();
  }

  private static void pass(List<ByteBuffer> views, long offset, Sink sink) throws AshlarException {
    long at = offset;
    for (ByteBuffer view : views) {
      int length = view.remaining();
      sink.write(at, view);
      at += length;
    }
  }

  private void readBack(ClientServices services, ChunkWrite rest, Sink sink)
      throws AshlarException {
    long length = rest.length();
    Extent whole =
        new Extent(
            0,
            length,
            new StoredChunk(policy, StreamChunks.forReader(rest.place(), rest.committed()), false),
            0);
    try (ContentStream stream = new ContentStream(services, _ -> whole, name, 0, length, length)) {
      while (stream.position() < length) {
        long offset = rest.index() * policy.chunkBytes() + stream.position();
        pass(next(stream, rest), offset, sink);
      }
    }
  }

  /** The chunk was never committed, so a failure means a failed write, and not lost data. */
  private List<ByteBuffer> next(ContentStream stream, ChunkWrite rest) throws AshlarException {
    try {
      return stream.next(Long.MAX_VALUE);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.DATA_LOST && e.code() != ErrorCode.DATA_AWAY) {
        throw e;
      }
      AshlarException failure = new WriteErrors(name, policy).unrecoverable(rest);
      failure.addSuppressed(e);
      throw failure;
    }
  }

  /** Releases all memory and abandons the uncommitted chunks. */
  @Override
  public void close() {
    sender.close();
    if (batch != null) {
      batch.free();
      batch = null;
    }
  }
}
