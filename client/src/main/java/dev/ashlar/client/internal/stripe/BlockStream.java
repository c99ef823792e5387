package dev.ashlar.client.internal.stripe;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The stream of write requests for one block of a chunk: the next request, a small window of
 * requests in flight, and the outcome. It does no I/O, and belongs to a {@link ChunkWrite}.
 */
final class BlockStream {
  /**
   * The requests in flight. They arrive and are executed in order; the second saves the server from
   * waiting for a round trip.
   */
  private static final int WINDOW = 2;

  /**
   * The bounds of the backoff for a busy server, which otherwise equals the time that it has been
   * busy.
   */
  private static final long MIN_BACKOFF_NS = 20_000_000;

  private static final long MAX_BACKOFF_NS = 250_000_000;

  /**
   * A request in flight.
   *
   * @param batch the batch whose bytes it carries, if any
   * @param upTo the number of batches that are received or skipped once it is answered
   * @param sentAtNs backdated by {@link #refusedForNs} if the server was too busy for it before
   */
  record Send(
      BlockStream stream,
      ChunkRequest request,
      @Nullable StripeBatch batch,
      int upTo,
      long sentAtNs) {
    /** The number of batches that precede it. */
    int after() {
      return batch == null ? upTo : upTo - 1;
    }
  }

  private final ChunkWrite chunk;
  private final ChunkContent content;
  private final int index;
  private final BlockPlace place;
  private final BlockKey key;
  private int[] crcs = {};
  private int nextBatch;
  private final ArrayDeque<Send> inFlight = new ArrayDeque<>();
  private boolean sealSent;

  /** The request that the server was too busy for, until it is accepted. */
  private @Nullable Send refused;

  private long refusedForNs;
  private long retryAtNs;
  private long tookNs;
  private int received;
  private @Nullable String failure;
  private boolean sealed;

  BlockStream(ChunkWrite chunk, ChunkContent content, int index, BlockPlace place) {
    this.chunk = chunk;
    this.content = content;
    this.index = index;
    this.place = place;
    this.key = new BlockKey(content.place().chunk(), content.place().version(), index);
  }

  ChunkWrite chunk() {
    return chunk;
  }

  int index() {
    return index;
  }

  BlockPlace place() {
    return place;
  }

  /** Whether a request is in flight or waits for a retry. */
  boolean busy() {
    return refused != null || !inFlight.isEmpty();
  }

  /** The time since which the oldest request has been waiting. Requires {@link #busy}. */
  long sentAtNs() {
    return inFlight.isEmpty() ? retryAtNs - refusedForNs : inFlight.getFirst().sentAtNs;
  }

  /** How long the server has been too busy for the next request. */
  long refusedForNs() {
    return refusedForNs;
  }

  /** The latency of the last request. */
  long tookNs() {
    return tookNs;
  }

  /** Grows with every reply, so that the blocks of a chunk can be compared. */
  int progress() {
    return sealed ? Integer.MAX_VALUE : received;
  }

  @Nullable String failure() {
    return failure;
  }

  boolean sealed() {
    return sealed;
  }

  /** Whether the block is sealed, has failed, or is empty. */
  boolean ended() {
    return failure != null || sealed || (content.complete() && content.blockLength(index) == 0);
  }

  /** CRC root of the block as written. */
  int root() {
    return Checksums.root(crcs, crcs.length, content.blockLength(index));
  }

  /**
   * Remembers the checksums of a batch that was just added to the chunk, whether or not this stream
   * will send it.
   */
  void added(StripeBatch batch) {
    int[] more = batch.usedCrcs(index);
    crcs = Arrays.copyOf(crcs, crcs.length + more.length);
    System.arraycopy(more, 0, crcs, crcs.length - more.length, more.length);
  }

  /** The next request to send; null if there is none or the window is full. */
  @Nullable Send next(long nowNs) {
    if (inFlight.size() == WINDOW || sealSent || ended()) {
      return null;
    }
    if (refused != null && (!inFlight.isEmpty() || nowNs - retryAtNs < 0)) {
      return null;
    }
    List<StripeBatch> batches = content.batches();
    while (nextBatch < batches.size() && batches.get(nextBatch).length(index) == 0) {
      nextBatch++;
    }
    ChunkRequest request;
    StripeBatch batch = null;
    if (nextBatch < batches.size()) {
      batch = batches.get(nextBatch++);
      request = write(batch);
    } else if (content.complete()) {
      request = seal();
    } else {
      return null;
    }
    Send send = new Send(this, request, batch, nextBatch, nowNs - refusedForNs);
    inFlight.add(send);
    return send;
  }

  private ChunkRequest write(StripeBatch batch) {
    sealSent =
        content.complete()
            && batch.blockOffset() + batch.length(index) == content.blockLength(index);
    return new ChunkRequest.WriteBlock(
        key,
        place.disk(),
        content.place().group(),
        content.place().token(),
        0,
        0,
        batch.blockOffset(),
        batch.usedCrcs(index),
        sealSent);
  }

  private ChunkRequest seal() {
    sealSent = true;
    return new ChunkRequest.SealBlock(
        key,
        place.disk(),
        content.place().group(),
        content.place().token(),
        0,
        0,
        content.blockLength(index));
  }

  /**
   * Handles a request that a busy server refused, or that failed because an earlier one was
   * refused. The stream resends from there after a delay. Returns false if the request failed for
   * another reason.
   *
   * @param busy whether the server asked for a retry
   */
  boolean scheduleRetry(Send send, boolean busy, long afterNs, long nowNs) {
    inFlight.remove(send);
    if (refused != null && send.after() > refused.after()) {
      return true;
    }
    if (busy) {
      long pauseNs = Math.clamp(refusedForNs, MIN_BACKOFF_NS, MAX_BACKOFF_NS);
      refusedForNs += afterNs + pauseNs;
      retryAtNs = nowNs + pauseNs;
      refused = send;
      nextBatch = send.after();
      sealSent = false;
    }
    return busy;
  }

  /** Handles a reply. Returns a description if it shows that the block is wrong. */
  @Nullable String onReply(Send send, ChunkReply reply, long afterNs) {
    inFlight.remove(send);
    tookNs = afterNs;
    if (refused != null && send.after() >= refused.after()) {
      if (send.after() > refused.after()) {
        return "it accepted a write out of order";
      }
      tookNs += refusedForNs;
      refusedForNs = 0;
      refused = null;
    }
    received = Math.max(received, send.upTo);
    return switch (reply) {
      case ChunkReply.Written _ -> null;
      case ChunkReply.Sealed s -> verifySeal(s);
      default -> "it answered a write with " + reply.getClass().getSimpleName();
    };
  }

  private @Nullable String verifySeal(ChunkReply.Sealed s) {
    long length = content.blockLength(index);
    if (s.length() != length) {
      return "it sealed " + s.length() + " bytes of " + length;
    }
    if (s.root() != root()) {
      return "the checksums of the sealed block differ from the data sent";
    }
    sealed = true;
    return null;
  }

  void fail(String reason) {
    inFlight.clear();
    refused = null;
    if (failure == null) {
      failure = reason;
    }
  }
}
