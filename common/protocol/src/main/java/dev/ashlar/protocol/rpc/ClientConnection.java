package dev.ashlar.protocol.rpc;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.Messages;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.protocol.security.TlsFailure;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.util.collection.LongObjectHashMap;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The client side of a connection: sends the greeting, assigns request ids and matches replies to
 * requests. Event loop only.
 */
final class ClientConnection extends FrameReader implements TlsGate.Listener {
  private static final Logger LOG = LoggerFactory.getLogger(ClientConnection.class);

  /** A connection is replaced this long before the server's certificate expires. */
  private static final Duration EXPIRY_MARGIN = Duration.ofHours(1);

  /** The owner of a connection. Its {@code toString} names the peer. */
  interface Slot {
    RpcOptions options();

    void onReady(ClientConnection created);

    void onAnswer();

    void onWritable();

    void onClosed(ClientConnection lost, AshlarException cause);
  }

  private final Slot slot;
  private final @Nullable Credentials credentials;
  private final @Nullable PeerIdentity localIdentity;
  private final Channel channel;
  private final Role expected;
  private final LongObjectHashMap<PendingRequest> waiting = new LongObjectHashMap<>();
  private long nextId = 1;
  private long replaceAtMs = Long.MAX_VALUE;

  /** When data last arrived, or when a request was sent on an idle connection. */
  private long silentSinceNs = System.nanoTime();

  /**
   * Whether a request has timed out since data last arrived. A new request then does not restart
   * the silence.
   */
  private boolean unanswered;

  private @Nullable AshlarException reason;

  ClientConnection(Slot slot, Channel channel, Role expected, @Nullable Credentials credentials) {
    this.credentials = credentials;
    localIdentity = credentials == null ? null : credentials.identity();
    this.slot = slot;
    this.channel = channel;
    this.expected = expected;
  }

  int inFlight() {
    return waiting.size();
  }

  boolean isWritable() {
    return channel.isWritable();
  }

  /** Writes without flushing. */
  void send(PendingRequest request) {
    if (waiting.isEmpty() && !unanswered) {
      silentSinceNs = System.nanoTime();
    }
    long id = nextId++;
    OutFrame frame = request.frame(id);
    waiting.put(id, request);
    try {
      frame.write(channel, channel.voidPromise());
    } catch (OutOfMemoryError e) {
      frame.discard();
      close(
          new AshlarException(
              ErrorCode.TIMEOUT,
              "No memory to send a request to " + slot + ": " + e.getMessage(),
              e));
    }
  }

  void flush() {
    channel.flush();
  }

  /** Fails the requests that have timed out. Schedules the timer for the others. */
  void expire(long nowNs, DeadlineTimer timer) {
    List<Long> expired = new ArrayList<>();
    for (var entry : waiting.entries()) {
      PendingRequest request = entry.value();
      if (request.deadlineNs() - nowNs <= 0) {
        expired.add(entry.key());
      } else {
        timer.scheduleBy(request.deadlineNs());
      }
    }
    for (long id : expired) {
      PendingRequest request = waiting.remove(id);
      request.fail(ErrorCode.TIMEOUT, slot + " did not answer " + request.name() + " in time");
    }
    unanswered |= !expired.isEmpty();
    if (!expired.isEmpty() && nowNs - silentSinceNs > slot.options().silence().toNanos()) {
      close(
          new AshlarException(
              ErrorCode.TIMEOUT,
              slot
                  + " has been silent for "
                  + slot.options().silence().toSeconds()
                  + " s: closing the connection"));
    }
  }

  /**
   * @param cause the cause reported to the requests in flight
   */
  void close(AshlarException cause) {
    reason = cause;
    stop();
    var _ = channel.close();
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    if (credentials == null) {
      greet();
    }
  }

  private void greet() {
    var _ =
        channel.writeAndFlush(Greeting.offering(channel.alloc(), expected), channel.voidPromise());
  }

  /** Whether this side has a new certificate, or the server's is about to expire. */
  boolean isOutdated() {
    return credentials != null
        && (!credentials.identity().equals(localIdentity)
            || System.currentTimeMillis() > replaceAtMs);
  }

  @Override
  public void onAuthenticated(PeerIdentity server) {
    IdentityRole required =
        switch (expected) {
          case MASTER -> IdentityRole.MASTER;
          case CHUNK_SERVER -> IdentityRole.CHUNK_SERVER;
          case CLIENT -> IdentityRole.CLIENT;
        };
    if (server.role() != required) {
      onInvalidPeer("it is " + server + ", not " + Greeting.name(expected) + ": check the address");
      return;
    }
    long dueMs = server.expires().minus(EXPIRY_MARGIN).toEpochMilli();
    if (dueMs > System.currentTimeMillis()) {
      replaceAtMs = dueMs;
    }
    greet();
  }

  @Override
  public void onPlaintext() {
    close(TlsFailure.refusal(untrusted(TlsFailure.NOT_TLS.text())));
  }

  /** Reports an untrusted or rejected certificate as a refusal, and other failures as an outage. */
  @Override
  public void onHandshakeFailure(Throwable cause) {
    String message = untrusted(TlsFailure.describe(cause));
    if (reason == null) {
      reason =
          switch (TlsFailure.of(cause)) {
            case PEER_UNTRUSTED, REJECTED -> TlsFailure.refusal(message);
            default -> new AshlarException(ErrorCode.UNAVAILABLE, message, cause);
          };
    }
    AshlarException rejection = reason;
    channel.eventLoop().execute(() -> close(rejection)); // after the alert is written
  }

  @Override
  public void onInvalidPeer(String reason) {
    close(new AshlarException(ErrorCode.UNAVAILABLE, untrusted(reason)));
  }

  private String untrusted(String reason) {
    return "No secure connection to " + slot + ": " + reason;
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    silentSinceNs = System.nanoTime();
    unanswered = false;
    super.channelRead(ctx, message);
  }

  @Override
  void onGreeting(ChannelHandlerContext ctx, int version, int role) {
    if (!Greeting.is(role, expected)) {
      return; // a refusal follows, with the reason
    }
    if (VersionRange.SUPPORTED.contains(version)) {
      slot.onReady(this);
    } else {
      close(
          new AshlarException(
              ErrorCode.UNSUPPORTED_VERSION,
              slot
                  + " chose protocol version "
                  + version
                  + ", but this program speaks "
                  + VersionRange.SUPPORTED
                  + ": update the older of the two"));
    }
  }

  @Override
  void onFrame(ChannelHandlerContext ctx, byte kind, long id, byte[] header, ByteBuf payload) {
    if (kind == Frames.REFUSAL) {
      payload.release();
      refused(header);
      return;
    }
    PendingRequest request = kind == Frames.REPLY ? waiting.get(id) : null;
    if (request == null) {
      payload.release(); // the request has timed out
      return;
    }
    answered(request, header, payload);
    waiting.remove(id); // last, so that a reply lost to an OOM still fails its request
    slot.onAnswer();
  }

  private void answered(PendingRequest request, byte[] header, ByteBuf payload) {
    RpcReply reply;
    try {
      reply = new RpcReply(Messages.decode(ByteBuffer.wrap(header)), payload);
    } catch (DecodeException e) {
      payload.release();
      request.fail(
          new AshlarException(
              ErrorCode.INTERNAL,
              "The answer of "
                  + slot
                  + " to "
                  + request.name()
                  + " cannot be read: "
                  + e.getMessage(),
              e));
      return;
    } catch (RuntimeException | Error e) { // out of memory or a bug: it ends the connection
      payload.release();
      throw e;
    }
    if (reply.message() instanceof ErrorReply error) {
      reply.close();
      request.fail(error.exception());
    } else {
      request.complete(reply);
    }
  }

  private void refused(byte[] header) {
    AshlarException cause;
    try {
      cause =
          Messages.decode(ByteBuffer.wrap(header)) instanceof ErrorReply error
              ? error.exception()
              : new AshlarException(
                  ErrorCode.UNAVAILABLE, slot + " refused the connection without a reason");
    } catch (DecodeException e) {
      cause =
          new AshlarException(
              ErrorCode.UNAVAILABLE,
              slot + " refused the connection for a reason that cannot be read: " + e.getMessage(),
              e);
    }
    close(
        cause.code() == ErrorCode.PERMISSION
            ? TlsFailure.refusal(slot + " refused the connection: " + cause.getMessage())
            : cause);
  }

  @Override
  void onProtocolError(ChannelHandlerContext ctx, String problem) {
    LOG.warn("The connection to {} is closed: {}", slot, problem);
    close(
        new AshlarException(
            ErrorCode.UNAVAILABLE, "The connection to " + slot + " is closed: " + problem));
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    slot.onWritable();
    ctx.fireChannelWritabilityChanged();
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    super.channelInactive(ctx);
    AshlarException cause =
        reason == null
            ? new AshlarException(
                ErrorCode.UNAVAILABLE,
                "The connection to " + slot + " was closed by the other side")
            : reason;
    List<PendingRequest> lost = List.copyOf(waiting.values());
    waiting.clear();
    for (PendingRequest request : lost) {
      request.fail(
          new AshlarException(
              ErrorCode.TIMEOUT,
              "The connection to "
                  + slot
                  + " was lost during "
                  + request.name()
                  + ": "
                  + cause.getMessage(),
              cause));
    }
    slot.onClosed(this, cause);
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (reason == null) {
      reason =
          new AshlarException(
              ErrorCode.UNAVAILABLE,
              "The connection to " + slot + " broke: " + cause.getMessage(),
              cause);
    }
    var _ = ctx.close();
  }
}
