package dev.ashlar.protocol.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.channel.PendingWriteQueue;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;

/**
 * Passes outgoing data to the TLS handler in small batches, each once the socket has taken the
 * previous one. This bounds the memory for ciphertext and keeps it in the CPU cache. File regions,
 * which cannot use sendfile under TLS, are read at the same pace. Event loop only.
 */
final class TlsFeeder extends ChannelDuplexHandler {
  private static final int BATCH_BYTES = 256 << 10;

  /** Counts towards the channel's writability. */
  private final PendingWriteQueue queue;

  /** Bytes of the first queued message that have been passed on. */
  private int offset;

  /** A batch is being written or is waiting for the socket. */
  private boolean busy;

  TlsFeeder(Channel channel) {
    queue = new PendingWriteQueue(channel);
  }

  @Override
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
    queue.add(message, promise.unvoid());
  }

  @Override
  public void flush(ChannelHandlerContext ctx) {
    if (!busy) {
      feed(ctx);
    }
  }

  private void feed(ChannelHandlerContext ctx) {
    busy = true;
    try {
      while (!queue.isEmpty()) {
        ChannelFuture batch = writeBatch(ctx);
        ctx.flush();
        if (!batch.isSuccess()) {
          batch.addListener(_ -> {
            if (batch.isSuccess()) {
              feed(ctx);
            } else {
              fail(ctx, new ClosedChannelException());
            }
          });
          return;
        }
      }
      busy = false;
    } catch (IOException | RuntimeException | OutOfMemoryError e) {
      fail(ctx, e);
    }
  }

  /** Fails the connection and stays {@link #busy}, since nothing may follow a partial frame. */
  private void fail(ChannelHandlerContext ctx, Throwable cause) {
    queue.removeAndFailAll(cause);
    var _ = ctx.close();
  }

  private ChannelFuture writeBatch(ChannelHandlerContext ctx) throws IOException {
    int written = 0;
    while (true) {
      Object message = queue.current();
      int total =
          message instanceof SliceRegion region
              ? (int) region.count()
              : ((ByteBuf) message).readableBytes();
      int length = Math.min(BATCH_BYTES, total - offset);
      ByteBuf piece =
          message instanceof ByteBuf buffer
              ? buffer.retainedSlice(buffer.readerIndex() + offset, length)
              : ((SliceRegion) message).read(ctx.alloc(), offset, length);
      boolean last = offset + length == total;
      offset = last ? 0 : offset + length;
      ChannelFuture sent = ctx.write(piece, last ? queue.remove() : ctx.newPromise());
      written += length;
      if (written >= BATCH_BYTES || queue.isEmpty()) {
        return sent;
      }
    }
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext ctx) {
    queue.removeAndFailAll(new ClosedChannelException());
  }
}
