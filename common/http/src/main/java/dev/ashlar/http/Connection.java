package dev.ashlar.http;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.util.ReferenceCountUtil;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.channels.ClosedChannelException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One HTTP connection. It queues Netty's messages for the thread that runs the blocking handler,
 * and pauses reading while that thread is behind.
 */
final class Connection extends ChannelInboundHandlerAdapter {

  private static final Logger LOG = LoggerFactory.getLogger(Connection.class);
  private static final int MAX_PIPELINED = 32;
  static final int DEFAULT_READ_AHEAD = 64 << 10;

  /** The minimum size charged for a queued message, since each keeps a whole buffer alive. */
  private static final int MIN_WEIGHT = 2 << 10;

  private final Channel channel;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private final Deque<HttpObject> inbox = new ArrayDeque<>();
  private int queuedBytes;
  private int queuedRequests;
  private boolean closed;
  private volatile boolean stopping;
  private volatile int readAhead = DEFAULT_READ_AHEAD;

  Connection(Channel channel) {
    this.channel = channel;
  }

  /** Drops the queued messages, and all later ones. */
  void discardInput() {
    update(() -> {
      closed = true;
      inbox.forEach(ReferenceCountUtil::release);
      inbox.clear();
    });
  }

  /** Ends the connection after the present request. */
  void stop() {
    update(() -> stopping = true);
  }

  boolean isStopping() {
    return stopping;
  }

  void readAhead(int bytes) {
    readAhead = bytes;
  }

  /** The next message, which the caller releases. */
  HttpObject take(Duration timeout, boolean betweenRequests) throws IOException {
    lock.lock();
    try {
      for (long leftNs = timeout.toNanos(); inbox.isEmpty(); leftNs = changed.awaitNanos(leftNs)) {
        if (closed || (stopping && betweenRequests)) {
          throw new ClosedChannelException();
        }
        if (leftNs <= 0) {
          throw new SocketTimeoutException("The client has sent nothing for too long");
        }
      }
      HttpObject message = inbox.remove();
      count(message, -1);
      return message;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted", e);
    } finally {
      lock.unlock();
    }
  }

  /** Waits for a message or the end. Returns what is left of the timeout. */
  long awaitMessage(long timeoutNs) throws IOException {
    lock.lock();
    try {
      long leftNs = timeoutNs;
      while (inbox.isEmpty() && !closed && leftNs > 0) {
        leftNs = changed.awaitNanos(leftNs);
      }
      return leftNs;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted", e);
    } finally {
      lock.unlock();
    }
  }

  private void count(HttpObject message, int sign) {
    int bytes = message instanceof HttpContent part ? part.content().readableBytes() : 0;
    queuedBytes += sign * Math.max(MIN_WEIGHT, bytes);
    queuedRequests += message instanceof HttpRequest ? sign : 0;
    if (queuedBytes >= readAhead || queuedBytes <= readAhead / 2) {
      channel.config().setAutoRead(queuedBytes < readAhead);
    }
  }

  private void update(Runnable change) {
    lock.lock();
    try {
      change.run();
      changed.signal();
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    update(() -> {
      if (!closed && queuedRequests <= MAX_PIPELINED && message instanceof HttpObject http) {
        inbox.add(http);
        count(http, 1);
      } else {
        ReferenceCountUtil.release(message);
        closed = true;
      }
    });
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    update(() -> closed = true);
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (event instanceof ChannelInputShutdownEvent) {
      channelInactive(context);
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    LOG.debug("The connection from {} failed: {}", channel.remoteAddress(), cause.toString());
    context.close();
  }
}
