package dev.ashlar.protocol.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.util.ArrayDeque;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Splits the incoming bytes into the greeting and frames (see {@link Frames}). Each payload is
 * collected in one direct buffer of its exact size; with {@link PayloadAllocator} the socket reads
 * straight into that buffer. Lengths are checked before memory is allocated. Event loop only.
 */
abstract class FrameReader extends ChannelInboundHandlerAdapter {
  private static final byte[] NO_BYTES = {};

  /**
   * The initial header buffer. It grows only as bytes arrive, so a declared length alone cannot
   * allocate more.
   */
  private static final int FIRST_BYTES = 16 << 10;

  /** The part of the stream that is being read. */
  private enum Part {
    GREETING,
    PREFIX,
    HEADER,
    PAYLOAD,
    /** Input is discarded, because the connection is about to close. */
    NONE
  }

  private final ArrayDeque<ByteBuf> held = new ArrayDeque<>();
  private Part part = Part.GREETING;
  private byte[] target = new byte[Frames.GREETING_BYTES];

  /** The declared length of the current part, up to which the target grows. */
  private int wanted = Frames.GREETING_BYTES;

  private int filled;
  private byte kind;
  private long id;
  private int payloadLength;
  private byte[] header = NO_BYTES;
  private @Nullable ByteBuf payload;
  private boolean paused;
  private boolean reading;
  private long frames;

  /** Handles the peer's greeting. */
  abstract void onGreeting(ChannelHandlerContext ctx, int version, int role);

  /** Reports memory allocated for an incoming payload, or, if negative, passed on or released. */
  void onMemory(int bytes) {}

  /** Handles a complete frame, and takes ownership of the payload. */
  abstract void onFrame(
      ChannelHandlerContext ctx,
      byte frameKind,
      long requestId,
      byte[] frameHeader,
      ByteBuf framePayload);

  /** Handles malformed input. Nothing more is read, and the subclass must close the connection. */
  abstract void onProtocolError(ChannelHandlerContext ctx, String problem);

  /** A TLS handshake arrived in place of the greeting. */
  void onUnexpectedTls(ChannelHandlerContext ctx) {
    protocolError(ctx, "it does not speak the Ashlar protocol");
  }

  /** The large payload buffer that the socket may read into directly, or null. */
  final @Nullable ByteBuf directTarget() {
    ByteBuf buffer = payload;
    return part == Part.PAYLOAD
            && held.isEmpty()
            && buffer != null
            && buffer.capacity() >= PayloadAllocator.MIN_BYTES
        ? buffer
        : null;
  }

  /** Whether the last frame had a large payload, as the next one is then likely to. */
  final boolean streaming() {
    return payloadLength >= PayloadAllocator.STREAM_BYTES;
  }

  /**
   * A progress marker for a partly received frame, which changes whenever more arrives; -1 if there
   * is no such frame or reading is paused.
   */
  final long partial() {
    ByteBuf buffer = payload;
    boolean inFrame =
        part == Part.HEADER || part == Part.PAYLOAD || part == Part.PREFIX && filled > 0;
    if (paused || !inFrame) {
      return -1;
    }
    long received =
        part == Part.PAYLOAD && buffer != null ? 1L << 28 | buffer.writerIndex() : filled;
    return frames << 32 | received;
  }

  /** Reads no more frames until {@link #resume}. */
  final void pause(ChannelHandlerContext ctx) {
    if (!paused) {
      paused = true;
      ctx.channel().config().setAutoRead(false);
    }
  }

  final void resume(ChannelHandlerContext ctx) {
    if (paused) {
      paused = false;
      if (!reading) {
        readHeld(ctx);
      }
      if (!paused) {
        ctx.channel().config().setAutoRead(true);
      }
    }
  }

  /** Discards all further input. */
  final void stop() {
    part = Part.NONE;
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // identity is intended, not equal content
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    if (in == payload) {
      in.release(); // the socket read directly into the payload; drop the allocator's reference
      if (part == Part.PAYLOAD && !in.isWritable()) {
        reading = true;
        deliver(ctx);
        reading = false;
        readHeld(ctx);
      }
      return;
    }
    held.add(in);
    readHeld(ctx);
  }

  private void readHeld(ChannelHandlerContext ctx) {
    if (reading) {
      return;
    }
    reading = true;
    try {
      ByteBuf in;
      while ((in = held.peek()) != null && (!paused || part == Part.NONE)) {
        if (in.isReadable() && part != Part.NONE) {
          step(ctx, in);
        } else {
          held.remove();
          in.release();
        }
      }
    } finally {
      reading = false;
    }
  }

  private void step(ChannelHandlerContext ctx, ByteBuf in) {
    if (part == Part.PAYLOAD) {
      ByteBuf buffer = payload;
      if (buffer != null) {
        buffer.writeBytes(in, Math.min(in.readableBytes(), buffer.writableBytes()));
        if (!buffer.isWritable()) {
          deliver(ctx);
        }
      }
      return;
    }
    int count = Math.min(in.readableBytes(), target.length - filled);
    in.readBytes(target, filled, count);
    filled += count;
    if (filled == target.length && filled < wanted) {
      target = Arrays.copyOf(target, (int) Math.min(wanted, 2L * filled));
    } else if (filled == target.length) {
      filled = 0;
      switch (part) {
        case GREETING -> greeting(ctx, Unpooled.wrappedBuffer(target));
        case PREFIX -> prefix(ctx, Unpooled.wrappedBuffer(target));
        case HEADER -> {
          header = target;
          headerDone(ctx);
        }
        case PAYLOAD, NONE -> throw new IllegalStateException("Not read here: " + part);
      }
    }
  }

  private void greeting(ChannelHandlerContext ctx, ByteBuf in) {
    if (in.getByte(0) == TlsGate.HANDSHAKE_RECORD) {
      onUnexpectedTls(ctx);
      return;
    }
    if (in.readInt() != Frames.MAGIC) {
      protocolError(ctx, "it does not speak the Ashlar protocol");
      return;
    }
    expect(Part.PREFIX, Frames.PREFIX_BYTES);
    onGreeting(ctx, in.readUnsignedShort(), in.readUnsignedByte());
  }

  private void prefix(ChannelHandlerContext ctx, ByteBuf in) {
    long length = in.readUnsignedInt() - Frames.COUNTED_BYTES;
    kind = in.readByte();
    id = in.readLong();
    long headerLength = in.readUnsignedInt();
    long rest = length - headerLength;
    String excess = Frames.excess(headerLength, rest);
    if (excess != null) {
      protocolError(ctx, "it sent a frame with " + excess);
      return;
    }
    if (kind < Frames.REQUEST || kind > Frames.REFUSAL) {
      protocolError(ctx, "it sent a frame of the unknown kind " + kind);
      return;
    }
    payloadLength = (int) rest;
    header = NO_BYTES;
    if (headerLength > 0) {
      expect(Part.HEADER, (int) headerLength);
    } else {
      headerDone(ctx);
    }
  }

  private void headerDone(ChannelHandlerContext ctx) {
    if (payloadLength > 0) {
      part = Part.PAYLOAD;
      payload = PayloadPool.buffer(payloadLength);
      onMemory(payloadLength);
    } else {
      payload = Unpooled.EMPTY_BUFFER;
      deliver(ctx);
    }
  }

  private void deliver(ChannelHandlerContext ctx) {
    frames++;
    onMemory(-payloadLength);
    ByteBuf whole = payload == null ? Unpooled.EMPTY_BUFFER : payload;
    byte[] completeHeader = header;
    payload = null;
    header = NO_BYTES;
    expect(Part.PREFIX, Frames.PREFIX_BYTES);
    onFrame(ctx, kind, id, completeHeader, whole);
  }

  private void expect(Part next, int bytes) {
    part = next;
    filled = 0;
    wanted = bytes;
    if (target.length != bytes || next == Part.HEADER) {
      target = new byte[Math.min(bytes, FIRST_BYTES)];
    }
  }

  private void protocolError(ChannelHandlerContext ctx, String problem) {
    stop();
    onProtocolError(ctx, problem);
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    stop();
    ByteBuf partial = payload;
    payload = null;
    if (partial != null) {
      partial.release();
      onMemory(-payloadLength);
    }
    if (!reading) {
      readHeld(ctx);
    }
    ctx.fireChannelInactive();
  }
}
