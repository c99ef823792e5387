package dev.ashlar.protocol.rpc;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.internal.process.BindFailure;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.Exposure;
import dev.ashlar.protocol.security.HandshakeLimit;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.WriteBufferWaterMark;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Listens on a port and hands requests to a handler. Thread-safe. Close it to stop; it uses the
 * process's {@link EventLoops} unless given others.
 */
public final class RpcServer implements AutoCloseable {
  /**
   * A connection whose unsent answers exceed the upper mark is not read until they are below the
   * lower one.
   */
  static final WriteBufferWaterMark WATER_MARK = new WriteBufferWaterMark(1 << 20, 4 << 20);

  private static final int BACKLOG = 1024;
  private static final long CLOSE_MS = 2000;

  /** One in this many of the permitted connections may be unauthenticated. */
  private static final int HANDSHAKE_SHARE = 8;

  private final String name;
  private final EventLoops loops;
  private final RpcOptions options;
  private final @Nullable Credentials credentials;
  private final HandshakeLimit handshakes;
  private final ServerState state;
  private final AtomicBoolean closed = new AtomicBoolean();

  private RpcServer(
      InetSocketAddress bind,
      String name,
      Role role,
      RpcHandler handler,
      EventLoops loops,
      RpcOptions options,
      @Nullable Credentials credentials) {
    this.name = name;
    this.loops = loops;
    this.options = options;
    this.credentials = credentials;
    handshakes =
        new HandshakeLimit(
            Math.ceilDiv(options.connections(), HANDSHAKE_SHARE), options.connectTimeout());
    state = new ServerState(bind, name, role, handler, options);
  }

  /**
   * Starts listening.
   *
   * @param bind port 0 picks a free port
   * @param name used in logs
   * @param role this server's role; a client that expects another is refused
   * @param handler called on an event loop
   * @throws AshlarException UNAVAILABLE if the address cannot be bound
   */
  public static RpcServer start(InetSocketAddress bind, String name, Role role, RpcHandler handler)
      throws AshlarException {
    return start(bind, name, role, handler, null);
  }

  /** The same, requiring mutual TLS if there are credentials. */
  public static RpcServer start(
      InetSocketAddress bind,
      String name,
      Role role,
      RpcHandler handler,
      @Nullable Credentials credentials)
      throws AshlarException {
    try (EventLoops shared = EventLoops.shared()) {
      return start(bind, name, role, handler, shared, RpcOptions.DEFAULT, credentials);
    }
  }

  /** The same on given event loops, of which the server keeps a reference until it is closed. */
  public static RpcServer start(
      InetSocketAddress bind,
      String name,
      Role role,
      RpcHandler handler,
      EventLoops loops,
      RpcOptions options)
      throws AshlarException {
    return start(bind, name, role, handler, loops, options, null);
  }

  /** The same, requiring mutual TLS if there are credentials. */
  public static RpcServer start(
      InetSocketAddress bind,
      String name,
      Role role,
      RpcHandler handler,
      EventLoops loops,
      RpcOptions options,
      @Nullable Credentials credentials)
      throws AshlarException {
    RpcServer server =
        new RpcServer(bind, name, role, handler, loops.retain(), options, credentials);
    try {
      server.listen();
    } catch (AshlarException e) {
      loops.close();
      throw e;
    }
    return server;
  }

  /** The bound address, with the actual port if 0 was requested. */
  public InetSocketAddress address() {
    return state.address();
  }

  private void listen() throws AshlarException {
    if (credentials != null) {
      try {
        var _ = credentials.serverContext(); // loads the TLS library before the first caller waits
      } catch (SSLException e) {
        throw new AshlarException(
            ErrorCode.INVALID, name + " cannot set up TLS: " + e.getMessage(), e);
      }
    }
    ChannelFuture bound =
        new ServerBootstrap()
            .group(loops.group())
            .channel(loops.serverChannel())
            .option(ChannelOption.SO_BACKLOG, BACKLOG)
            .option(ChannelOption.SO_REUSEADDR, true)
            .childOption(ChannelOption.ALLOCATOR, PooledByteBufAllocator.DEFAULT)
            .childOption(ChannelOption.TCP_NODELAY, true)
            .childOption(ChannelOption.SO_KEEPALIVE, true)
            .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, WATER_MARK)
            .childHandler(
                new ChannelInitializer<>() {
                  @Override
                  protected void initChannel(Channel channel) throws SSLException {
                    ServerConnection connection = new ServerConnection(state, channel);
                    if (credentials == null) {
                      channel.config().setRecvByteBufAllocator(new PayloadAllocator(connection));
                    } else {
                      connection.secure(credentials, handshakes);
                    }
                    channel
                        .pipeline()
                        .addLast(
                            new StallGuard(
                                state.describe(),
                                connection.peer(),
                                options.stall(),
                                connection::partial))
                        .addLast(connection);
                  }
                })
            .bind(address())
            .awaitUninterruptibly();
    if (!bound.isSuccess()) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          name + " cannot listen on " + BindFailure.describe(address(), bound.cause()),
          bound.cause());
    }
    state.listenOn(bound.channel());
    Exposure.warnIfOpen(name, address(), credentials);
  }

  /** Stops listening and closes all connections, waiting briefly. Later replies are dropped. */
  @Override
  public void close() {
    if (closed.compareAndSet(false, true)) {
      state.closeChannels().awaitUninterruptibly(CLOSE_MS, TimeUnit.MILLISECONDS);
      loops.close();
    }
  }

  /** Reports each later request, from its arrival until its reply is ready to be sent. */
  public void observe(OperationObserver requests) {
    state.observe(requests);
  }
}
