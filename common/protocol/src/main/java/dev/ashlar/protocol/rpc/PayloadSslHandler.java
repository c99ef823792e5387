package dev.ashlar.protocol.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.ssl.ReferenceCountedOpenSslEngine;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import java.nio.ByteBuffer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLException;

/**
 * Decrypts straight into the payload that the reader is filling, which saves a buffer and a copy
 * for each read. This starts with a connection's first large payload, long after the handshake. It
 * needs the BoringSSL engine, which accepts partial records and targets of any size.
 */
final class PayloadSslHandler extends SslHandler {
  private static final int MAX_RECORD_BYTES = 16 << 10;

  private final FrameReader reader;
  private boolean direct;

  private PayloadSslHandler(SSLEngine engine, FrameReader reader) {
    super(engine);
    this.reader = reader;
  }

  /** Returns Netty's own handler for the JDK's engine. */
  static SslHandler create(SslContext context, ByteBufAllocator allocator, FrameReader reader) {
    SslHandler standard = context.newHandler(allocator); // newEngine would require whole records
    return standard.engine() instanceof ReferenceCountedOpenSslEngine engine
        ? new PayloadSslHandler(engine, reader)
        : standard;
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) throws Exception {
    direct = direct || (reader.directTarget() != null && actualReadableBytes() == 0);
    if (!direct) {
      super.channelRead(ctx, message);
      return;
    }
    ByteBuf in = (ByteBuf) message;
    try {
      ByteBuffer ciphertext = in.nioBuffer();
      boolean more = true;
      while (more) {
        more = decrypt(ctx, ciphertext);
      }
    } finally {
      in.release();
    }
  }

  /** Fills one buffer and passes it on. Returns whether further plaintext may be available. */
  private boolean decrypt(ChannelHandlerContext ctx, ByteBuffer ciphertext) throws SSLException {
    ByteBuf payload = reader.directTarget();
    int otherBytes = reader.streaming() ? PayloadAllocator.HEAD_BYTES : MAX_RECORD_BYTES;
    ByteBuf target = payload == null ? ctx.alloc().directBuffer(otherBytes) : payload.retain();
    try {
      ByteBuffer free = target.nioBuffer(target.writerIndex(), target.writableBytes());
      SSLEngineResult result = engine().unwrap(ciphertext, free);
      int produced = result.bytesProduced();
      if (produced > 0) {
        ctx.fireChannelRead(target.writerIndex(target.writerIndex() + produced).retain());
      }
      if (result.getStatus() == SSLEngineResult.Status.CLOSED) {
        var _ = ctx.channel().close();
        return false;
      }
      if (ciphertext.hasRemaining() && produced == 0 && result.bytesConsumed() == 0) {
        throw new SSLException("The TLS engine does not accept input: " + result);
      }
      // After a full target, the engine may hold the rest of a record.
      return ciphertext.hasRemaining() || !free.hasRemaining();
    } finally {
      target.release();
    }
  }

  /** The parent would keep reading from a paused connection, because it has seen no plaintext. */
  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) throws Exception {
    if (direct) {
      ctx.fireChannelReadComplete();
    } else {
      super.channelReadComplete(ctx);
    }
  }
}
