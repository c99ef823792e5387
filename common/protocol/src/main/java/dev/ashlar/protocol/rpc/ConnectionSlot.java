package dev.ashlar.protocol.rpc;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.TlsFailure;
import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.ConnectTimeoutException;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.net.UnknownHostException;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Manages one connection to one address and the requests queued for it. It connects, or reconnects,
 * whenever there is something to send. All state belongs to one event loop; {@link #submit} is
 * thread-safe.
 */
final class ConnectionSlot
    implements EventLoopQueue.Receiver<PendingRequest>, ClientConnection.Slot {
  private final HostPort address;
  private final Role expected;
  private final EventLoops loops;
  private final EventLoop loop;
  private final RpcOptions options;
  private final @Nullable Credentials credentials;
  private final EventLoopQueue<PendingRequest> outbox;
  private final QueueLimit limit;
  private final CircuitBreaker breaker = new CircuitBreaker();
  private final ArrayDeque<PendingRequest> queue = new ArrayDeque<>();
  private final DeadlineTimer deadlineTimer;

  /** The current connection, established or not. */
  private @Nullable ClientConnection connection;

  private @Nullable ScheduledFuture<?> connectTimer;
  private boolean ready;
  private boolean closed;
  private volatile boolean connecting;

  ConnectionSlot(
      HostPort address,
      Role expected,
      EventLoops loops,
      RpcOptions options,
      @Nullable Credentials credentials) {
    this.credentials = credentials;
    this.address = address;
    this.expected = expected;
    this.loops = loops;
    this.loop = loops.next();
    this.options = options;
    this.outbox = new EventLoopQueue<>(loop, this);
    this.limit = new QueueLimit(options.queuedRequests(), options.queuedBytes());
    this.deadlineTimer = new DeadlineTimer(loop, this::expire);
  }

  @Override
  public RpcOptions options() {
    return options;
  }

  /** The bound on the queue. A caller must acquire capacity before it submits a request. */
  QueueLimit limit() {
    return limit;
  }

  /** The error with which requests currently fail immediately, or null. */
  @Nullable AshlarException closedReason() {
    return breaker.reason(System.nanoTime(), connecting);
  }

  void submit(PendingRequest request) {
    outbox.add(request);
  }

  /** Closes the connection and fails all requests. */
  void close() {
    onLoop(this::closeNow);
  }

  @Override
  public void take(PendingRequest request) {
    queue.add(request);
    deadlineTimer.scheduleBy(request.deadlineNs());
  }

  @Override
  public void drop(PendingRequest request) {
    limit.release(request.payloadBytes());
    request.fail(ErrorCode.UNAVAILABLE, "The client is closed");
  }

  @Override
  public void flush() {
    retireOutdatedConnection();
    if (closed) {
      failQueue(new AshlarException(ErrorCode.UNAVAILABLE, "The client is closed"));
    } else if (ready) {
      pump();
    } else if (!queue.isEmpty()) {
      AshlarException reason = closedReason();
      if (reason != null && !connecting) {
        failQueue(reason);
      } else if (!connecting) {
        connect();
      }
    }
  }

  /** Reconnects between requests to use renewed certificates. */
  private void retireOutdatedConnection() {
    ClientConnection old = connection;
    if (ready && old != null && old.inFlight() == 0 && old.isOutdated()) {
      ready = false;
      connection = null;
      old.close(new AshlarException(ErrorCode.UNAVAILABLE, "Reconnecting for a new certificate"));
    }
  }

  /** Sends what the limits of the connection allow. */
  private void pump() {
    ClientConnection to = connection;
    boolean sent = false;
    while (to != null
        && ready
        && !queue.isEmpty()
        && to.isWritable()
        && to.inFlight() < options.requestsPerConnection()) {
      PendingRequest request = queue.remove();
      limit.release(request.payloadBytes());
      if (request.isDone()) {
        request.fail(ErrorCode.UNAVAILABLE, "Cancelled before it was sent");
      } else {
        to.send(request);
        sent = true;
      }
    }
    if (to != null && sent) {
      to.flush();
    }
  }

  private void connect() {
    if (credentials != null) {
      try {
        credentials.checkValidity();
        var _ = credentials.clientContext(); // loads the TLS library before the timeout starts
      } catch (IOException e) {
        giveUp(TlsFailure.refusal(String.valueOf(e.getMessage())), false);
        return;
      }
    }
    connecting = true;
    connectTimer =
        loop.schedule(
            () ->
                connectFailed(
                    "no greeting within " + options.connectTimeout().toMillis() + " ms",
                    null,
                    true),
            options.connectTimeout().toMillis(),
            TimeUnit.MILLISECONDS);
    if (address.isLiteral()) {
      resolve();
    } else {
      RealWorld.INSTANCE.startLight("ashlar-resolve-" + address.host(), this::resolve);
    }
  }

  private void resolve() {
    InetSocketAddress target;
    try {
      target = address.resolve();
    } catch (UnknownHostException e) {
      onLoop(() -> connectFailed("unknown host", e, false));
      return;
    }
    onLoop(() -> connectTo(target));
  }

  private void onLoop(Runnable action) {
    try {
      loop.execute(action);
    } catch (RejectedExecutionException e) {
      // The loop is shut down, which has already ended every connection and request.
    }
  }

  private void connectTo(InetSocketAddress target) {
    if (!connecting || closed || connection != null) {
      return; // this attempt timed out, and a later one may have connected
    }
    new Bootstrap()
        .group(loop)
        .channel(loops.clientChannel())
        .option(ChannelOption.ALLOCATOR, PooledByteBufAllocator.DEFAULT)
        .option(ChannelOption.TCP_NODELAY, true)
        .option(ChannelOption.SO_KEEPALIVE, true)
        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, (int) options.connectTimeout().toMillis())
        .option(ChannelOption.WRITE_BUFFER_WATER_MARK, RpcServer.WATER_MARK)
        .handler(
            new ChannelInitializer<>() {
              @Override
              protected void initChannel(Channel channel) throws SSLException {
                ClientConnection created =
                    new ClientConnection(ConnectionSlot.this, channel, expected, credentials);
                connection = created;
                if (credentials == null) {
                  channel.config().setRecvByteBufAllocator(new PayloadAllocator(created));
                } else {
                  TlsGate.install(
                      channel, credentials.clientContext(), credentials.peers(), created);
                }
                channel.pipeline().addLast(created);
              }
            })
        .connect(target)
        .addListener((ChannelFuture done) -> {
          Throwable cause = done.cause();
          if (cause != null) {
            // If no channel could be created (no descriptor), this runs on Netty's global thread.
            onLoop(() ->
                connectFailed(
                    describeFailure(cause), cause, cause instanceof ConnectTimeoutException));
          }
        });
  }

  /** Rewords the common errors, whose messages repeat the address or give no reason. */
  static String describeFailure(Throwable cause) {
    if (cause instanceof NoRouteToHostException) {
      return "no route to host";
    }
    String text = String.valueOf(cause.getMessage());
    return cause instanceof ConnectException && text.contains("Connection refused")
        ? "connection refused"
        : text;
  }

  private void connectFailed(String reason, @Nullable Throwable cause, boolean outOfTime) {
    if (!connecting) {
      return;
    }
    String text = "No connection to " + this + ": " + reason;
    AshlarException error =
        cause == null
            ? new AshlarException(ErrorCode.UNAVAILABLE, text)
            : new AshlarException(ErrorCode.UNAVAILABLE, text, cause);
    giveUp(error, outOfTime);
  }

  /** Handles a failed connection attempt. */
  private void giveUp(AshlarException error, boolean outOfTime) {
    ClientConnection failed = connection;
    endConnecting();
    connection = null;
    breaker.failed(error, System.nanoTime(), outOfTime);
    if (failed != null) {
      failed.close(error);
    }
    failQueue(error);
  }

  private void endConnecting() {
    connecting = false;
    if (connectTimer != null) {
      connectTimer.cancel(false);
      connectTimer = null;
    }
  }

  @Override
  public void onReady(ClientConnection created) {
    if (created == connection && !closed) {
      endConnecting();
      ready = true;
      breaker.connected();
      pump();
    }
  }

  @Override
  public void onAnswer() {
    breaker.resetDelay();
    if (!queue.isEmpty()) {
      pump();
    }
  }

  @Override
  public void onWritable() {
    if (ready) {
      pump();
    }
  }

  @Override
  public void onClosed(ClientConnection lost, AshlarException cause) {
    if (lost != connection) {
      return;
    }
    if (!ready) {
      giveUp(cause, false);
      return;
    }
    ready = false;
    connection = null;
    breaker.failed(cause, System.nanoTime(), cause.code() == ErrorCode.TIMEOUT);
    failQueue(
        new AshlarException(ErrorCode.UNAVAILABLE, String.valueOf(cause.getMessage()), cause));
  }

  /** Fails the requests whose deadline has passed. */
  private void expire() {
    long nowNs = System.nanoTime();
    for (Iterator<PendingRequest> i = queue.iterator(); i.hasNext(); ) {
      PendingRequest request = i.next();
      if (request.deadlineNs() - nowNs <= 0) {
        i.remove();
        limit.release(request.payloadBytes());
        request.fail(
            ErrorCode.UNAVAILABLE,
            this + " did not accept " + request.name() + " in time: it was not sent");
      } else {
        deadlineTimer.scheduleBy(request.deadlineNs());
      }
    }
    if (connection != null) {
      connection.expire(nowNs, deadlineTimer);
    }
    pump(); // expired requests have freed capacity
  }

  private void failQueue(AshlarException error) {
    PendingRequest request;
    while ((request = queue.poll()) != null) {
      limit.release(request.payloadBytes());
      request.fail(error);
    }
  }

  private void closeNow() {
    closed = true;
    endConnecting();
    deadlineTimer.cancel();
    ready = false;
    AshlarException error = new AshlarException(ErrorCode.UNAVAILABLE, "The client is closed");
    ClientConnection last = connection;
    if (last != null) {
      last.close(error);
    }
    failQueue(error);
  }

  @Override
  public String toString() {
    return address.host() + ":" + address.port();
  }
}
