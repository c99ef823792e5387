package dev.ashlar.chunkserver.requests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.chunkserver.store.FileExtent;
import dev.ashlar.chunkserver.store.io.PositionedChannel;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class PageCacheTest {
  private final List<String> reads = new ArrayList<>();

  /** A file that returns at most 50 bytes per read, and cannot read one position. */
  private final class Disk extends PositionedChannel {
    private final long bad;

    Disk(long bad) {
      this.bad = bad;
    }

    @Override
    public long size() {
      return 1_000;
    }

    @Override
    public int read(ByteBuffer into, long position) {
      into.put((byte) 0);
      return 1;
    }

    @Override
    public long transferTo(long position, long count, WritableByteChannel target)
        throws IOException {
      long n = Math.min(count, 50);
      if (position <= bad && bad < position + n) {
        throw new IOException("simulated: medium error");
      }
      reads.add(position + " to " + (position + n));
      return n;
    }
  }

  @Test
  void allOfARangeIsRead() throws IOException {
    PageCache.fill(new FileExtent(new Disk(-1), 100, 80));
    assertEquals(List.of("100 to 150", "150 to 180"), reads);
  }

  /** The ends of a range may be cached already, because they share pages with adjacent data. */
  @Test
  void anUnreadableMiddleIsFoundBeforeAnythingIsSent() {
    assertThrows(IOException.class, () -> PageCache.fill(new FileExtent(new Disk(140), 100, 80)));
  }

  @Test
  void aCopyHasAllBytesOfARangeOrFails() throws IOException {
    ByteBuf into = Unpooled.directBuffer(80);
    PageCache.copy(new FileExtent(new Disk(-1), 100, 80), into);
    assertEquals(80, into.readableBytes());
    PositionedChannel ended =
        new PositionedChannel() {
          @Override
          public long size() {
            return 100;
          }

          @Override
          public int read(ByteBuffer to, long position) {
            return -1;
          }
        };
    FileExtent lost = new FileExtent(ended, 100, 80);
    assertThrows(EOFException.class, () -> PageCache.copy(lost, into.clear()));
  }
}
