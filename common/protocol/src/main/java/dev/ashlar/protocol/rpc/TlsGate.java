package dev.ashlar.protocol.rpc;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.security.AuthenticatedPeers;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.protocol.security.TlsFailure;
import io.netty.buffer.ByteBuf;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Secures one connection, and passes no input on until the peer is authenticated. Event loop only.
 *
 * <pre>socket - PlaintextDetector - SslHandler - TlsFeeder - TlsGate - FrameReader</pre>
 */
final class TlsGate extends ChannelInboundHandlerAdapter {
  /** The first byte of a TLS handshake. */
  static final int HANDSHAKE_RECORD = 22;

  private static final long CLOSE_NOTIFY_MS = 100;

  /** The connection behind the gate. It closes the channel after each failure event. */
  interface Listener {
    void onAuthenticated(PeerIdentity peer);

    /** The peer does not use TLS. It can still be sent an unencrypted explanation. */
    void onPlaintext();

    void onHandshakeFailure(Throwable cause);

    /** The peer's certificate is unacceptable, after the handshake or at any later time. */
    void onInvalidPeer(String reason);
  }

  private final AuthenticatedPeers peers;
  private final SslHandler ssl;
  private final Listener listener;
  private AuthenticatedPeers.@Nullable Watch watch;
  private boolean authenticated;
  private boolean plaintextPeer;

  private TlsGate(AuthenticatedPeers peers, SslHandler ssl, Listener listener) {
    this.peers = peers;
    this.ssl = ssl;
    this.listener = listener;
  }

  /** Appends the handlers to a new channel's pipeline. */
  static <C extends FrameReader & Listener> void install(
      Channel channel, SslContext context, AuthenticatedPeers peers, C connection) {
    SslHandler ssl = PayloadSslHandler.create(context, channel.alloc(), connection);
    ssl.setHandshakeTimeoutMillis(0); // covered by the timeout for the greeting
    ssl.setCloseNotifyFlushTimeoutMillis(CLOSE_NOTIFY_MS);
    ssl.setWrapDataSize(0); // merging buffers would copy them
    TlsGate gate = new TlsGate(peers, ssl, connection);
    // Not a PayloadAllocator: it would put ciphertext into payloads.
    channel
        .config()
        .setRecvByteBufAllocator(new AdaptiveRecvByteBufAllocator(2 << 10, 16 << 10, 256 << 10));
    channel.pipeline().addLast(gate.new PlaintextDetector(), ssl, new TlsFeeder(channel), gate);
  }

  /** Inspects only the first byte, and discards all input if it starts a plain greeting. */
  private final class PlaintextDetector extends ChannelInboundHandlerAdapter {

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
      ByteBuf in = (ByteBuf) message;
      if (plaintextPeer || !in.isReadable()) {
        in.release();
      } else if (in.getByte(in.readerIndex()) == Frames.MAGIC >>> 24) {
        in.release();
        plaintextPeer = true;
        ctx.pipeline().remove(ssl);
        listener.onPlaintext();
      } else {
        ctx.pipeline().remove(this);
        ctx.fireChannelRead(in);
      }
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (!(event instanceof SslHandshakeCompletionEvent handshake)) {
      return;
    }
    if (handshake.isSuccess()) {
      authenticate(ctx);
    } else if (!plaintextPeer && handshake.cause() instanceof SSLException) {
      listener.onHandshakeFailure(handshake.cause());
    }
  }

  private void authenticate(ChannelHandlerContext ctx) {
    try {
      PeerIdentity peer = peers.authenticate(ssl.engine().getSession());
      watch = peers.watch(peer, reason -> ctx.executor().execute(() -> reject(reason)));
      authenticated = true;
      listener.onAuthenticated(peer);
    } catch (AshlarException e) {
      reject(e.getMessage());
    }
  }

  private void reject(String reason) {
    authenticated = false;
    listener.onInvalidPeer(reason);
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (authenticated) {
      ctx.fireChannelRead(message);
    } else {
      ((ByteBuf) message).release();
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable failure) {
    Throwable cause = failure.getCause() instanceof SSLException wrapped ? wrapped : failure;
    // In TLS 1.3 a client's handshake succeeds before the server has checked its certificate.
    if (authenticated && TlsFailure.of(cause) == TlsFailure.REJECTED) {
      listener.onHandshakeFailure(cause);
    } else {
      ctx.fireExceptionCaught(cause);
    }
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext ctx) {
    if (watch != null) {
      watch.close();
    }
  }
}
