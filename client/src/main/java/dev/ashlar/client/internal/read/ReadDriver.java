package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Detached;
import dev.ashlar.client.internal.session.Mailbox;
import dev.ashlar.client.internal.session.ServerHealth;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ChunkRequest.ReadBlocks;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Executes {@link RangeRead}s: sends their requests, the small ones in batches, verifies the
 * replies, and hedges late requests. Not thread-safe.
 */
final class ReadDriver implements AutoCloseable {
  /** A request is hedged even without budget once its disk has been silent for this long. */
  private static final long FORCED_HEDGE_NS = 1_000_000_000L;

  private static final long MIN_WAIT_NS = 1_000_000;

  private final ClientServices services;
  private final Mailbox<List<BlockRequest>> mailbox;

  /** Small requests that wait for {@link #flush}, by disk. */
  private final Map<BlockPlace, List<BlockRequest>> unsent = new LinkedHashMap<>();

  private final List<RangeRead> active = new ArrayList<>();
  private boolean placesMoved;

  ReadDriver(ClientServices services) {
    this.services = services;
    this.mailbox = new Mailbox<>(services.world());
  }

  /** Starts a read. Its small requests wait for {@link #flush}, to be sent with others. */
  void start(RangeRead range) {
    active.add(range);
    ServerHealth health = services.readHealth();
    send(range.start(services.world().nanoTime(), health::isSuspect, health::claimProbe));
  }

  private void send(List<BlockRequest> requests) {
    for (BlockRequest request : requests) {
      services.hedges().credit();
      services.stats().blockReads.increment();
      // Reads under a range token cannot be batched, because the server masks each reply.
      if (request.length() > ReadBlocks.MAX_BYTES
          || request.range.place().token().rights() == BlockToken.READ_RANGES) {
        sendTogether(List.of(request));
        continue;
      }
      List<BlockRequest> batch = unsent.computeIfAbsent(request.place, _ -> new ArrayList<>());
      batch.add(request);
      if (batch.size() == ReadBlocks.MAX_READS) {
        unsent.remove(request.place);
        sendTogether(batch);
      }
    }
  }

  /** Sends the waiting requests, one message to each disk. */
  void flush() {
    unsent.values().forEach(this::sendTogether);
    unsent.clear();
  }

  private void sendTogether(List<BlockRequest> requests) {
    BlockRequest first = requests.getFirst();
    ChunkRequest message =
        requests.size() == 1
            ? message(first)
            : new ReadBlocks(requests.stream().map(ReadDriver::message).toList());
    mailbox.expect(
        requests,
        services
            .blocks()
            .send(first.place.server(), message, null, services.config().blockTimeout()));
  }

  private static ChunkRequest.ReadBlock message(BlockRequest request) {
    RangeRead range = request.range;
    return new ChunkRequest.ReadBlock(
        range.key(request),
        request.place.disk(),
        range.place().token(),
        request.from,
        request.length());
  }

  /** Waits until the read is done or stuck, and advances the other reads meanwhile. */
  void await(RangeRead range) throws AshlarException {
    flush();
    while (!range.done() && !range.stuck()) {
      Mailbox.Answer<List<BlockRequest>> answer =
          mailbox.poll(Duration.ofNanos(untilLate(services.world().nanoTime())));
      while (answer != null) {
        onReply(answer);
        answer = mailbox.poll();
      }
      hedgeLateRequests(services.world().nanoTime());
      flush();
    }
    if (range.done()) {
      finished(range);
    }
  }

  private void finished(RangeRead range) {
    if (range.decodedBlocks() > 0) {
      services.stats().decodedRanges.increment();
    }
    long now = services.world().nanoTime();
    for (BlockRequest request : range.requests()) {
      if (request.state() == BlockRequest.State.WAITING
          && request.late()
          && now - request.sentAtNs >= services.readHealth().lateNs(request.place)) {
        services.readHealth().recordSlow(request.place);
      }
    }
  }

  /** Removes a read and releases its buffers. */
  void end(RangeRead range) {
    active.remove(range);
    range.close();
  }

  /** Returns and clears the flag that a block was not where the extent map said. */
  boolean takePlacesMoved() {
    boolean moved = placesMoved;
    placesMoved = false;
    return moved;
  }

  private long untilLate(long nowNs) {
    long wait = FORCED_HEDGE_NS;
    for (RangeRead range : active) {
      for (BlockRequest request : range.requests()) {
        if (request.isAwaited()) {
          wait =
              Math.min(
                  wait, request.sentAtNs + services.readHealth().lateNs(request.place) - nowNs);
        }
      }
    }
    return Math.max(MIN_WAIT_NS, wait);
  }

  private void hedgeLateRequests(long nowNs) {
    for (RangeRead range : active) {
      boolean changed = false;
      for (BlockRequest request : range.requests()) {
        if (request.isAwaited() && isLate(request, nowNs)) {
          request.markLate();
          services.stats().hedgedReads.increment();
          changed = true;
        }
      }
      if (changed) {
        send(range.advance(nowNs, services.readHealth()::isSuspect));
      }
    }
  }

  private boolean isLate(BlockRequest request, long nowNs) {
    long age = nowNs - request.sentAtNs;
    if (age < services.readHealth().lateNs(request.place)) {
      return false;
    }
    return (age > FORCED_HEDGE_NS && services.readHealth().isSilent(request.place, FORCED_HEDGE_NS))
        || services.hedges().trySpend();
  }

  private void onReply(Mailbox.Answer<List<BlockRequest>> answer) {
    List<BlockRequest> requests = answer.request();
    RpcReply reply = answer.reply();
    AshlarException error = answer.error();
    if (reply != null) {
      services.readHealth().recordLatency(requests.getFirst().place, answer.tookNs());
    }
    boolean silent = error != null && Retry.isOutage(error);
    if (requests.size() == 1 || silent) {
      requests.forEach(request -> onOutcome(request, reply, error));
      return;
    }
    // A server may also end a batch before the first read that fails.
    for (BlockRequest request :
        requests.subList(reply == null ? 0 : split(requests, reply), requests.size())) {
      if (!request.range.closed() && !request.range.done()) {
        sendTogether(List.of(request));
      }
    }
  }

  /** Gives the leading requests of a batch their parts of its reply, and returns their number. */
  private int split(List<BlockRequest> requests, RpcReply reply) {
    try (reply) {
      int served = 0;
      if (reply.message() instanceof ChunkReply.BlocksData batch) {
        for (ChunkReply.BlockData data : batch.reads()) {
          if (served == requests.size()
              || data.length() < 0
              || data.length() > reply.payload().readableBytes()) {
            break;
          }
          onOutcome(
              requests.get(served++),
              new RpcReply(data, reply.payload().readRetainedSlice(data.length())),
              null);
        }
      }
      return served;
    }
  }

  private void onOutcome(
      BlockRequest request, @Nullable RpcReply reply, @Nullable AshlarException error) {
    RangeRead range = request.range;
    if (reply == null) {
      onFailure(request, error);
    } else if (range.closed() || range.done()) {
      reply.close();
      return;
    } else {
      accept(request, reply);
    }
    if (!range.closed()) {
      send(range.advance(services.world().nanoTime(), services.readHealth()::isSuspect));
    }
  }

  private void onFailure(BlockRequest request, @Nullable AshlarException error) {
    String server = request.place.server();
    ErrorCode code = error == null ? ErrorCode.INTERNAL : error.code();
    String failure =
        "on " + server + ": " + (error == null ? "no reason given" : error.getMessage());
    request.fail(failure);
    switch (code) {
      case UNAVAILABLE, TIMEOUT -> services.readHealth().recordFailure(request.place, code);
      case DISK_FAILED -> { // it may return, unless the masters have given it up
        services.readHealth().recordFailure(request.place, code);
        placesMoved = true;
      }
      case BAD_TOKEN -> placesMoved = true;
      case VERSION_GONE, NOT_FOUND -> {
        placesMoved = true;
        request.failAsAbsent(failure);
      }
      case CORRUPT -> {
        report(request, "The server found it corrupt");
        request.failPermanently(failure);
      }
      case DATA_LOST -> { // masked parity, which hides any damage of the stored block
        report(request, "Its server could not decode the chunk for a reader");
        request.failPermanently(failure);
      }
      default -> {}
    }
  }

  /**
   * Accepts a reply that covers the requested range and matches its checksums. Takes ownership of
   * it.
   */
  private void accept(BlockRequest request, RpcReply reply) {
    ByteBuf bytes = reply.payload();
    if (!(reply.message() instanceof ChunkReply.BlockData data)
        || data.offset() != request.from
        || bytes.readableBytes() != request.length()) {
      reply.close();
      request.failPermanently(
          "on "
              + request.place.server()
              + " is shorter than it should be, or the server sent something else");
      return;
    }
    ByteBuf whole = bytes;
    if (bytes.nioBufferCount() != 1 || !bytes.isDirect()) {
      whole = PooledByteBufAllocator.DEFAULT.directBuffer(request.length()).writeBytes(bytes);
      reply.close();
    }
    if (matches(whole, data.crcs()) && request.range.rootMatches(request, data.crcs())) {
      request.complete(whole);
    } else {
      whole.release();
      services.stats().corruptBlocks.increment();
      report(request, "A reader got bytes that do not match their checksums");
      request.failPermanently("on " + request.place.server() + " does not match its checksums");
    }
  }

  private static boolean matches(ByteBuf bytes, int[] crcs) {
    return Arrays.equals(Checksums.slices(bytes.nioBuffer()), crcs);
  }

  /** Reports a bad block to the leader in the background. A lost block may have lost more. */
  private void report(BlockRequest request, String reason) {
    if ((request.range.place().lostBlocks() >>> request.block & 1) != 0
        && !services
            .reported()
            .add(request.range.key(request), request.place.disk(), request.from)) {
      return;
    }
    MasterRequest.ReportBad bad =
        new MasterRequest.ReportBad(request.range.key(request), request.place.disk(), reason);
    // A failure is ignored, because the scrub finds the block too.
    var _ =
        Detached.start(
            services.world(), "ashlar-client-report", () -> services.masters().confirm(bad));
  }

  @Override
  public void close() {
    mailbox.close();
    active.forEach(RangeRead::close);
    active.clear();
  }
}
