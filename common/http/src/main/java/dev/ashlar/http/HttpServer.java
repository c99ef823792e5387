package dev.ashlar.http;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpResponseEncoder;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Accepts connections, and serves each on a virtual thread. */
public final class HttpServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HttpServer.class);
  private static final int MAX_LINE_BYTES = 16 << 10;
  private static final int MAX_HEADER_BYTES = 32 << 10;
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

  /**
   * @param connections further ones are closed at once
   * @param firstRequest for the TLS handshake and the head of the first request
   * @param idle for the head of a later request, and for any progress of a body
   */
  public record Limits(int connections, Duration firstRequest, Duration idle) {
    public static final Limits DEFAULT = new Limits(512, Duration.ofSeconds(60));

    public Limits(int connections, Duration idle) {
      this(connections, idle, idle);
    }
  }

  /** Answers a request. An exception closes the connection. */
  @FunctionalInterface
  public interface Handler {
    void handle(Exchange exchange) throws IOException;
  }

  private final EventLoopGroup loops;
  private final Limits limits;
  private final @Nullable Function<ByteBufAllocator, SslHandler> tls;
  private final Handler handler;
  private final Map<Connection, Thread> connections = new ConcurrentHashMap<>();
  private final Semaphore places;
  private final Channel listener;

  /**
   * Starts to listen.
   *
   * @param tls null for plain HTTP
   */
  public HttpServer(
      InetSocketAddress address,
      @Nullable Function<ByteBufAllocator, SslHandler> tls,
      Limits limits,
      Handler handler)
      throws IOException {
    this.limits = limits;
    this.tls = tls;
    this.handler = handler;
    places = new Semaphore(limits.connections);
    // NIO, not epoll, which ignores the read limit and drains the socket when a client hangs up.
    loops =
        new MultiThreadIoEventLoopGroup(
            Math.clamp(Runtime.getRuntime().availableProcessors() / 2, 1, 8),
            new DefaultThreadFactory("http", true),
            NioIoHandler.newFactory());
    ChannelFuture bound =
        new ServerBootstrap()
            .group(loops)
            .channel(NioServerSocketChannel.class)
            .childOption(ChannelOption.ALLOCATOR, PooledByteBufAllocator.DEFAULT)
            // Netty would otherwise close a connection before its place is released.
            .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
            .childHandler(
                new ChannelInitializer<>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    accept(channel);
                  }
                })
            .bind(address)
            .awaitUninterruptibly();
    listener = bound.channel();
    if (!bound.isSuccess()) {
      stopLoops();
      throw new IOException(bound.cause().getMessage(), bound.cause());
    }
  }

  public int port() {
    return ((InetSocketAddress) listener.localAddress()).getPort();
  }

  private void accept(Channel channel) {
    if (!places.tryAcquire()) {
      channel.close();
      return;
    }
    if (tls != null) {
      channel.pipeline().addLast(tls.apply(channel.alloc()));
    }
    HttpDecoderConfig sizes =
        new HttpDecoderConfig()
            .setMaxInitialLineLength(MAX_LINE_BYTES)
            .setMaxHeaderSize(MAX_HEADER_BYTES)
            .setMaxChunkSize(Integer.MAX_VALUE);
    Connection connection = new Connection(channel);
    channel
        .pipeline()
        .addLast(new HttpRequestDecoder(sizes), new HttpResponseEncoder(), connection);
    Thread thread =
        Thread.ofVirtual()
            .name("http-connection")
            .unstarted(() -> {
              try {
                serve(connection, channel);
              } finally {
                connections.remove(connection);
                places.release(); // first, so that a client that sees the end can connect again
                channel.close();
              }
            });
    connections.put(connection, thread);
    thread.start();
  }

  /** Answers the requests of a connection in order, until it ends. */
  private void serve(Connection connection, Channel channel) {
    try {
      for (HttpObject message = connection.take(limits.firstRequest, true);
          message instanceof HttpRequest request;
          message = connection.take(limits.idle, true)) {
        try (Exchange exchange = new Exchange(connection, channel, request, limits.idle)) {
          handler.handle(exchange);
          if (!exchange.finish()) {
            return;
          }
        }
      }
    } catch (IOException e) {
      LOG.debug("The connection from {} ends: {}", channel.remoteAddress(), e.getMessage());
    } finally {
      connection.discardInput();
    }
  }

  /** Stops the server, giving the requests in progress a few seconds to finish. */
  @Override
  public void close() {
    listener.close().awaitUninterruptibly(STOP_TIMEOUT.toMillis());
    connections.keySet().forEach(Connection::stop);
    long deadlineNs = System.nanoTime() + STOP_TIMEOUT.toNanos();
    try {
      for (Thread thread : connections.values()) {
        var _ = thread.join(Duration.ofNanos(deadlineNs - System.nanoTime()));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      stopLoops();
    }
  }

  private void stopLoops() {
    loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly(STOP_TIMEOUT.toMillis());
  }
}
