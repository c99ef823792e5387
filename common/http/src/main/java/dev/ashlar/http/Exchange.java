package dev.ashlar.http;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.EmptyHttpHeaders;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/** One request and its response. Used only by the thread of its connection. */
public final class Exchange implements Body, AutoCloseable {
  public static final int DEFAULT_READ_AHEAD = Connection.DEFAULT_READ_AHEAD;

  /** How long an unwanted body is discarded, because many clients read nothing while they send. */
  private static final Duration LINGER = Duration.ofSeconds(10);

  /** The total time spent waiting for the body after which the client counts as stalled. */
  private static final long STALL_NS = Duration.ofMillis(500).toNanos();

  /** Releases resources that a request should not hold while its client is slow. */
  @FunctionalInterface
  public interface StallListener {
    void stalled() throws IOException;
  }

  private final Connection connection;
  private final Channel channel;
  private final HttpRequest request;
  private final Duration idle;
  private @Nullable HttpContent content;
  private @Nullable StallListener stallListener;
  private long untilStallNs = STALL_NS;
  private boolean continueDue;
  private boolean received;
  private boolean responded;
  private boolean keepAlive;

  Exchange(Connection connection, Channel channel, HttpRequest request, Duration idle) {
    this.connection = connection;
    this.channel = channel;
    this.request = request;
    this.idle = idle;
    continueDue = HttpUtil.is100ContinueExpected(request);
    keepAlive =
        request.decoderResult().isSuccess()
            && request.protocolVersion().equals(HttpVersion.HTTP_1_1)
            && HttpUtil.isKeepAlive(request);
  }

  /** The head of the request, which may be malformed; see its decoder result. */
  public HttpRequest request() {
    return request;
  }

  /** The IP address of the client, or a dash if it is not known. */
  public String clientAddress() {
    return channel.remoteAddress() instanceof InetSocketAddress client
        ? client.getHostString()
        : "-";
  }

  /** Null on a plain connection. */
  public @Nullable SSLSession tls() {
    SslHandler handler = channel.pipeline().get(SslHandler.class);
    return handler == null ? null : handler.engine().getSession();
  }

  /** Lets this many bytes of the body arrive before they are read. */
  public void readAhead(int bytes) {
    connection.readAhead(bytes);
  }

  /** Sets the listener that {@link #next} calls; null for none. */
  public void onStall(@Nullable StallListener listener) {
    stallListener = listener;
  }

  /** Returns the next part of the body. The first call sends 100 Continue if it is expected. */
  @Override
  public @Nullable ByteBuffer next() throws IOException {
    if (continueDue) {
      continueDue = false;
      channel.writeAndFlush(
          new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE));
    }
    if (stallListener != null && !received) {
      untilStallNs = connection.awaitMessage(untilStallNs);
      if (untilStallNs <= 0) {
        untilStallNs = STALL_NS;
        stallListener.stalled();
      }
    }
    return receive(idle);
  }

  private @Nullable ByteBuffer receive(Duration timeout) throws IOException {
    releaseContent();
    if (received) {
      return null;
    }
    if (!(connection.take(timeout, false) instanceof HttpContent part)) {
      throw new ProtocolException("A request has no end");
    }
    content = part;
    if (part.decoderResult().isFailure()) {
      throw new ProtocolException("The body is malformed or incomplete");
    }
    received = part instanceof LastHttpContent;
    return part.content().nioBuffer();
  }

  public boolean hasResponded() {
    return responded;
  }

  /** Sends a whole response. For HEAD, it sends no body and keeps the given Content-Length. */
  public void respond(HttpResponseStatus status, HttpHeaders headers, byte[] body)
      throws IOException {
    boolean head = request.method().equals(HttpMethod.HEAD);
    if (!head && status.code() != 204 && status.code() != 304) {
      headers.setInt(HttpHeaderNames.CONTENT_LENGTH, body.length);
    }
    prepare(headers);
    ByteBuf bytes = head ? Unpooled.EMPTY_BUFFER : Unpooled.wrappedBuffer(body);
    await(
        List.of(
            channel.writeAndFlush(
                new DefaultFullHttpResponse(
                    HttpVersion.HTTP_1_1, status, bytes, headers, EmptyHttpHeaders.INSTANCE))));
  }

  /** Starts a response whose headers include Content-Length. {@link #write} sends the body. */
  public void begin(HttpResponseStatus status, HttpHeaders headers) {
    prepare(headers);
    channel.write(new DefaultHttpResponse(HttpVersion.HTTP_1_1, status, headers));
  }

  /** Sends a part of the body, and returns once the buffers are no longer needed. */
  public void write(List<ByteBuffer> buffers, boolean last) throws IOException {
    List<ChannelFuture> writes = new ArrayList<>();
    for (ByteBuffer buffer : buffers) {
      writes.add(channel.write(new DefaultHttpContent(Unpooled.wrappedBuffer(buffer))));
    }
    if (last) {
      writes.add(channel.write(LastHttpContent.EMPTY_LAST_CONTENT));
    }
    channel.flush();
    await(writes);
  }

  private void prepare(HttpHeaders headers) {
    responded = true;
    keepAlive =
        keepAlive
            && !connection.isStopping()
            && !headers.contains(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE, true)
            && (received
                || (!continueDue
                    && !HttpUtil.isTransferEncodingChunked(request)
                    && HttpUtil.getContentLength(request, 0L) == 0));
    if (!keepAlive) {
      headers.set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
    }
  }

  private void await(List<ChannelFuture> writes) throws IOException {
    ChannelFuture last = writes.getLast();
    for (long done = 0; !last.awaitUninterruptibly(idle.toMillis()); ) {
      long before = done;
      done = writes.stream().filter(ChannelFuture::isDone).count();
      if (done == before) {
        channel.close(); // fails the writes
      }
    }
    if (!last.isSuccess()) {
      throw new IOException("The client does not receive the response", last.cause());
    }
  }

  /** Discards the rest of the request. Returns whether the connection can take another. */
  boolean finish() throws IOException {
    long deadlineNs = System.nanoTime() + LINGER.toNanos();
    while (!received && request.decoderResult().isSuccess() && deadlineNs - System.nanoTime() > 0) {
      var _ = receive(Duration.ofNanos(deadlineNs - System.nanoTime()));
    }
    return keepAlive && received;
  }

  private void releaseContent() {
    if (content != null) {
      content.release();
      content = null;
    }
  }

  @Override
  public void close() {
    releaseContent();
    connection.readAhead(DEFAULT_READ_AHEAD);
  }
}
