package dev.ashlar.protocol.rpc;

import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.Messages;
import dev.ashlar.protocol.rpc.ServerRequest.Answer;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.HandshakeLimit;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.protocol.security.TlsFailure;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The server side of a connection: answers the greeting, passes requests to the handler and sends
 * replies in batches. It stops reading while too many requests or bytes are in flight, or the peer
 * does not read its replies. All state belongs to the event loop; {@link #answer} is thread-safe.
 */
final class ServerConnection extends FrameReader
    implements EventLoopQueue.Receiver<Answer>, TlsGate.Listener, ServerRequest.Origin {
  private static final Logger LOG = LoggerFactory.getLogger(ServerConnection.class);

  private final ServerState server;
  private final Channel channel;
  private final String peer;
  private final EventLoopQueue<Answer> outbox;
  private @Nullable ChannelHandlerContext context;
  private boolean admitted;
  private volatile @Nullable PeerIdentity identity;
  private HandshakeLimit.@Nullable Ticket handshake;
  private boolean greeted;
  private int inFlight;
  private long bytes;
  private @Nullable ScheduledFuture<?> greetingTimer;

  ServerConnection(ServerState server, Channel channel) {
    this.server = server;
    this.channel = channel;
    SocketAddress remote = channel.remoteAddress();
    this.peer = remote == null ? "unknown" : remote.toString().replaceFirst("^.*/", "");
    this.outbox = new EventLoopQueue<>(channel.eventLoop(), this);
  }

  @Override
  public String peer() {
    return peer;
  }

  @Override
  public @Nullable PeerIdentity identity() {
    return identity;
  }

  /** Requires TLS. Call before adding this handler to the pipeline. */
  void secure(Credentials credentials, HandshakeLimit limit) throws SSLException {
    TlsGate.install(channel, credentials.serverContext(), credentials.peers(), this);
    handshake = limit.begin(this::disconnect);
  }

  private void disconnect() {
    var _ = channel.close();
  }

  @Override
  public void onAuthenticated(PeerIdentity authenticated) {
    identity = authenticated;
  }

  @Override
  public void onPlaintext() {
    deny(
        "This cluster requires a TLS certificate: give --credentials DIR or set "
            + Credentials.VARIABLE);
  }

  @Override
  void onUnexpectedTls(ChannelHandlerContext ctx) {
    deny("The caller uses TLS, but this server runs without credentials");
  }

  @Override
  public void onHandshakeFailure(Throwable cause) {
    server.refusals().refused(peer, TlsFailure.describe(cause));
    channel.eventLoop().execute(this::disconnect); // after the alert is written
  }

  @Override
  public void onInvalidPeer(String reason) {
    deny(reason);
    // The peer may never read the refusal.
    var _ = channel.eventLoop().schedule(this::disconnect, 1, TimeUnit.SECONDS);
  }

  private void deny(String reason) {
    server.refusals().refused(peer, reason);
    sendRefusal(ErrorCode.PERMISSION, reason);
  }

  @Override
  public void answer(Answer answer) {
    outbox.add(answer);
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    context = ctx;
    admitted = server.admit(channel);
    greetingTimer =
        ctx.executor()
            .schedule(
                () -> {
                  LOG.info(
                      "{} closed the connection from {}: no greeting in time",
                      server.describe(),
                      peer);
                  var _ = channel.close();
                },
                server.options().connectTimeout().toMillis(),
                TimeUnit.MILLISECONDS);
  }

  @Override
  void onGreeting(ChannelHandlerContext ctx, int version, int role) {
    endGreeting();
    VersionRange offered = VersionRange.decode(version);
    OptionalInt negotiated = VersionRange.SUPPORTED.negotiate(offered);
    if (negotiated.isEmpty()) {
      refuse(
          ErrorCode.UNSUPPORTED_VERSION,
          server.describe()
              + " speaks protocol "
              + VersionRange.SUPPORTED
              + " and the caller speaks "
              + offered
              + ": update the older of the two");
    } else if (!Greeting.is(role, server.role())) {
      refuse(
          ErrorCode.UNAVAILABLE,
          server.describe()
              + " is "
              + Greeting.name(server.role())
              + ", not "
              + Greeting.name(role)
              + ": check the address");
    } else if (!admitted) {
      refuse(
          ErrorCode.UNAVAILABLE,
          server.describe()
              + " has reached its limit of "
              + server.options().connections()
              + " connections: close some, or use another server");
    } else {
      greeted = true;
      var _ =
          channel.writeAndFlush(
              Greeting.accepting(ctx.alloc(), negotiated.getAsInt(), server.role()),
              channel.voidPromise());
    }
  }

  /**
   * Counts only against the server's limit, so that a partial payload cannot stop its own
   * connection from reading.
   */
  @Override
  void onMemory(int more) {
    server.count(more);
  }

  @Override
  void onFrame(ChannelHandlerContext ctx, byte kind, long id, byte[] header, ByteBuf payload) {
    if (kind != Frames.REQUEST) {
      payload.release();
      stop();
      onProtocolError(ctx, "it sent a frame of kind " + kind + ", which servers do not accept");
      return;
    }
    inFlight++;
    count(payload.readableBytes());
    Message message;
    try {
      message = Messages.decode(ByteBuffer.wrap(header));
    } catch (DecodeException e) {
      LOG.warn("{} cannot read a request of {}: {}", server.describe(), peer, e.getMessage());
      int requestBytes = payload.readableBytes();
      payload.release();
      byte[] error =
          Messages.encode(new ErrorReply(e.code(), e.getMessage() == null ? "" : e.getMessage()));
      answer(
          new Answer(
              OutFrame.of(Frames.REPLY, id, error), requestBytes, (@Nullable Throwable _) -> {}));
      applyBackpressure();
      return;
    }
    handle(new ServerRequest(this, id, message, payload));
    applyBackpressure();
  }

  private void handle(ServerRequest request) {
    try {
      server.handler().handle(request);
    } catch (RuntimeException e) {
      LOG.error(
          "{} failed to handle {} of {}",
          server.describe(),
          request.message().getClass().getSimpleName(),
          peer,
          e);
      if (!request.isAnswered()) {
        request.fail(ErrorCode.INTERNAL, "The server failed on this request, see its log: " + e);
      }
    }
  }

  @Override
  void onProtocolError(ChannelHandlerContext ctx, String problem) {
    LOG.warn("{} closed the connection from {}: {}", server.describe(), peer, problem);
    var _ = channel.close();
  }

  /** Sends a refusal with the reason, and closes the connection. */
  private void refuse(ErrorCode code, String detail) {
    LOG.info("{} refused the connection from {}: {}", server.describe(), peer, detail);
    sendRefusal(code, detail);
  }

  private void sendRefusal(ErrorCode code, String detail) {
    stop();
    if (!greeted) {
      var _ = channel.write(Greeting.refusing(channel.alloc()), channel.voidPromise());
    }
    OutFrame.of(Frames.REFUSAL, 0, Messages.encode(new ErrorReply(code, detail)))
        .write(channel, channel.newPromise().addListener(ChannelFutureListener.CLOSE));
    channel.flush();
  }

  @Override
  public void take(Answer answer) {
    long memory = answer.frame().memoryBytes();
    count(memory);
    ChannelPromise done = channel.newPromise();
    done.addListener((ChannelFuture future) -> sent(answer, memory, future));
    try {
      answer.frame().write(channel, done);
    } catch (OutOfMemoryError e) {
      answer.frame().discard();
      done.setFailure(e);
    }
  }

  @Override
  public void flush() {
    channel.flush();
  }

  @Override
  public void drop(Answer answer) {
    answer.frame().discard();
    answer.onSent().accept(null);
  }

  private void sent(Answer answer, long memory, ChannelFuture done) {
    inFlight--;
    count(-memory - answer.requestBytes());
    if (!done.isSuccess() && channel.isActive()) {
      LOG.warn(
          "{} closed the connection from {}: cannot send a reply: {}",
          server.describe(),
          peer,
          String.valueOf(done.cause()));
      var _ = channel.close();
    }
    try {
      answer.onSent().accept(done.isSuccess() ? null : done.cause());
    } catch (RuntimeException e) {
      LOG.error("{} failed after an answer to {} was sent", server.describe(), peer, e);
    }
    applyBackpressure();
  }

  private void count(long more) {
    bytes += more;
    server.count(more);
  }

  private void applyBackpressure() {
    ChannelHandlerContext ctx = context;
    if (ctx == null) {
      return;
    }
    RpcOptions limits = server.options();
    boolean hasCapacity =
        inFlight < limits.requestsPerConnection()
            && bytes < limits.bytesPerConnection()
            && (bytes == 0 || server.hasCapacity());
    if (hasCapacity && channel.isWritable()) {
      resume(ctx);
    } else {
      pause(ctx);
    }
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    applyBackpressure();
    ctx.fireChannelWritabilityChanged();
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    endGreeting();
    server.forget(channel);
    super.channelInactive(ctx);
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof IOException) {
      LOG.debug("{} lost the connection from {}: {}", server.describe(), peer, cause.toString());
    } else {
      LOG.error(
          "{} closed the connection from {} after an unexpected failure",
          server.describe(),
          peer,
          cause);
    }
    var _ = ctx.close();
  }

  private void endGreeting() {
    if (handshake != null) {
      handshake.close();
    }
    if (greetingTimer != null) {
      greetingTimer.cancel(false);
      greetingTimer = null;
    }
  }

  @Override
  public @Nullable OperationObserver observer() {
    return server.observer();
  }
}
