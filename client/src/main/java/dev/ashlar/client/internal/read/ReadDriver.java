package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Mailbox;
import dev.ashlar.client.internal.session.ServerHealth;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Executes {@link RangeRead}s: sends their requests, verifies the replies, and hedges late
 * requests. Not thread-safe.
 */
final class ReadDriver implements AutoCloseable {
  /** A request this old is hedged even without budget. */
  private static final long FORCED_HEDGE_NS = 1_000_000_000L;

  private static final long MIN_WAIT_NS = 1_000_000;

  private final ClientServices services;
  private final Mailbox<BlockRequest> mailbox;
  private final List<RangeRead> active = new ArrayList<>();
  private final CRC32C crc = new CRC32C();
  private boolean placesMoved;

  ReadDriver(ClientServices services) {
    this.services = services;
    this.mailbox = new Mailbox<>(services.world());
  }

  void start(RangeRead range) {
    active.add(range);
    ServerHealth health = services.readHealth();
    send(range, range.start(services.world().nanoTime(), health::isSuspect, health::claimProbe));
  }

  private void send(RangeRead range, List<BlockRequest> requests) {
    for (BlockRequest request : requests) {
      services.hedges().credit();
      services.stats().countRead();
      ChunkRequest.ReadBlock message =
          new ChunkRequest.ReadBlock(
              range.key(request),
              request.place().disk(),
              range.place().token(),
              request.from(),
              request.length());
      mailbox.expect(
          request,
          services
              .blocks()
              .send(request.place().server(), message, null, services.config().blockTimeout()));
    }
  }

  /** Waits until the read is done or stuck, and advances the other reads meanwhile. */
  void await(RangeRead range) throws AshlarException {
    while (!range.done() && !range.stuck()) {
      Mailbox.Answer<BlockRequest> answer =
          mailbox.poll(Duration.ofNanos(untilLate(services.world().nanoTime())));
      while (answer != null) {
        onReply(answer);
        answer = mailbox.poll();
      }
      hedgeLateRequests(services.world().nanoTime());
    }
    if (range.done()) {
      finished(range);
    }
  }

  private void finished(RangeRead range) {
    if (range.decodedBlocks() > 0) {
      services.stats().countDecode();
    }
    long now = services.world().nanoTime();
    for (BlockRequest request : range.requests()) {
      String server = request.place().server();
      if (request.state() == BlockRequest.State.WAITING
          && request.late()
          && now - request.sentAtNs() >= services.readHealth().lateNs(server)) {
        services.readHealth().recordSlow(server);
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
        if (request.state() == BlockRequest.State.WAITING && !request.late()) {
          wait =
              Math.min(
                  wait,
                  request.sentAtNs()
                      + services.readHealth().lateNs(request.place().server())
                      - nowNs);
        }
      }
    }
    return Math.max(MIN_WAIT_NS, wait);
  }

  private void hedgeLateRequests(long nowNs) {
    for (RangeRead range : active) {
      boolean changed = false;
      for (BlockRequest request : range.requests()) {
        if (request.state() == BlockRequest.State.WAITING
            && !request.late()
            && isLate(request, nowNs)) {
          request.markLate();
          services.stats().countHedge();
          changed = true;
        }
      }
      if (changed) {
        send(range, range.advance(nowNs, services.readHealth()::isSuspect));
      }
    }
  }

  private boolean isLate(BlockRequest request, long nowNs) {
    long age = nowNs - request.sentAtNs();
    if (age < services.readHealth().lateNs(request.place().server())) {
      return false;
    }
    return age > FORCED_HEDGE_NS || services.hedges().trySpend();
  }

  private void onReply(Mailbox.Answer<BlockRequest> answer) {
    BlockRequest request = answer.request();
    RangeRead range = request.range();
    RpcReply reply = answer.reply();
    String server = request.place().server();
    if (reply != null) {
      services.readHealth().recordLatency(server, answer.tookNs());
      if (range.closed() || range.done()) {
        reply.close();
        return;
      }
      accept(request, reply);
    } else {
      onFailure(request, answer.error());
    }
    if (!range.closed()) {
      send(range, range.advance(services.world().nanoTime(), services.readHealth()::isSuspect));
    }
  }

  private void onFailure(BlockRequest request, @Nullable AshlarException error) {
    String server = request.place().server();
    ErrorCode code = error == null ? ErrorCode.INTERNAL : error.code();
    String failure =
        "on " + server + ": " + (error == null ? "no reason given" : error.getMessage());
    request.fail(failure);
    switch (code) {
      case UNAVAILABLE, TIMEOUT -> services.readHealth().recordFailure(server);
      case DISK_FAILED -> {
        services.readHealth().recordFailure(server);
        request.failPermanently(failure);
      }
      case BAD_TOKEN -> placesMoved = true;
      case VERSION_GONE, NOT_FOUND -> {
        placesMoved = true;
        request.failPermanently(failure);
      }
      case CORRUPT -> {
        report(request, "The server found it corrupt");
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
        || data.offset() != request.from()
        || bytes.readableBytes() != request.length()) {
      reply.close();
      request.failPermanently(
          "on "
              + request.place().server()
              + " is shorter than it should be, or the server sent something else");
      return;
    }
    ByteBuf whole = bytes;
    if (bytes.nioBufferCount() != 1 || !bytes.isDirect()) {
      whole = PooledByteBufAllocator.DEFAULT.directBuffer(request.length()).writeBytes(bytes);
      reply.close();
    }
    if (matches(whole, data.crcs()) && request.range().rootMatches(request, data.crcs())) {
      request.complete(whole);
    } else {
      whole.release();
      services.stats().countCorruptBlock();
      report(request, "A reader got bytes that do not match their checksums");
      request.failPermanently("on " + request.place().server() + " does not match its checksums");
    }
  }

  private boolean matches(ByteBuf bytes, int[] crcs) {
    int length = bytes.readableBytes();
    if (crcs.length != BlockLayout.slices(length)) {
      return false;
    }
    ByteBuffer view = bytes.nioBuffer();
    int start = view.position();
    for (int i = 0; i < crcs.length; i++) {
      int from = i * BlockLayout.SLICE_BYTES;
      view.limit(start + Math.min(length, from + BlockLayout.SLICE_BYTES)).position(start + from);
      crc.reset();
      crc.update(view);
      if ((int) crc.getValue() != crcs[i]) {
        return false;
      }
    }
    return true;
  }

  /** Reports a bad block to the leader in the background. */
  private void report(BlockRequest request, String reason) {
    MasterRequest.ReportBad bad =
        new MasterRequest.ReportBad(request.range().key(request), request.place().disk(), reason);
    services
        .world()
        .startLight(
            "ashlar-client-report",
            () -> {
              try {
                services.masters().query(bad, MasterReply.Done.class);
              } catch (AshlarException e) {
                // The scrub will find it too.
              }
            });
  }

  @Override
  public void close() {
    mailbox.close();
    active.forEach(RangeRead::close);
    active.clear();
  }
}
