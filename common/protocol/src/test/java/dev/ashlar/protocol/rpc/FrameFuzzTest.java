package dev.ashlar.protocol.rpc;

import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.Fuzz;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.embedded.EmbeddedChannel;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Fuzzes the frame reader. It must yield frames or report garbage, and allocate memory only for
 * received bytes, not for announced lengths.
 */
class FrameFuzzTest {
  private final Fuzz fuzz = new Fuzz(256 << 10);
  private final Random random = fuzz.random();

  private static final class Sink extends FrameReader {
    @Override
    void onGreeting(ChannelHandlerContext ctx, int version, int role) {
      assertTrue(!Greeting.name(role).isEmpty());
    }

    @Override
    void onFrame(ChannelHandlerContext ctx, byte kind, long id, byte[] header, ByteBuf payload) {
      payload.release();
    }

    @Override
    void onProtocolError(ChannelHandlerContext ctx, String what) {
      assertTrue(!what.isEmpty());
    }
  }

  @Test
  void changedStreams() {
    rounds(3_000);
  }

  @Test
  @Tag("slow")
  void manyChangedStreams() {
    rounds(100_000 * Integer.getInteger("ashlar.rounds", 1));
  }

  private void rounds(int count) {
    fuzz.rounds(count, 50_000, () -> fuzz.change(stream(), this::feed));
  }

  /** An announced header length must not cause an allocation. */
  @Test
  void announcedHeadersTakeNoMemory() {
    ByteBuffer b = ByteBuffer.allocate(Frames.GREETING_BYTES + Frames.PREFIX_BYTES);
    greeting(b);
    b.putInt(Frames.COUNTED_BYTES + Frames.HEADER_MAX).put((byte) 1).putLong(1);
    b.putInt(Frames.HEADER_MAX);
    fuzz.give(b.array(), this::feed);
  }

  private static void greeting(ByteBuffer b) {
    b.putInt(Frames.MAGIC).putShort((short) Frames.VERSION).put((byte) 1);
  }

  private byte[] stream() {
    ByteBuffer b = ByteBuffer.allocate(4_000);
    greeting(b);
    while (b.remaining() > 600) {
      byte[] header = new byte[random.nextInt(300)];
      byte[] payload = new byte[random.nextBoolean() ? 0 : random.nextInt(200)];
      random.nextBytes(header);
      b.putInt(Frames.COUNTED_BYTES + header.length + payload.length);
      b.put((byte) (1 + random.nextInt(3))).putLong(random.nextLong()).putInt(header.length);
      b.put(header).put(payload);
    }
    return Arrays.copyOf(b.array(), b.position());
  }

  private boolean feed(byte[] bytes) {
    EmbeddedChannel channel = new EmbeddedChannel(new Sink());
    try {
      for (int at = 0; at < bytes.length; ) {
        int part = Math.min(bytes.length - at, 1 + random.nextInt(900));
        channel.writeInbound(Unpooled.copiedBuffer(bytes, at, part));
        at += part;
      }
      channel.checkException();
      return true;
    } finally {
      channel.finishAndReleaseAll();
    }
  }
}
