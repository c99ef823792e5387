package dev.ashlar.protocol.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.util.UncheckedBooleanSupplier;

/**
 * Chooses the buffer for each socket read: the large payload that {@link FrameReader} is filling,
 * which saves a copy, or else a buffer of 2 to 256 KiB. One per connection.
 */
final class PayloadAllocator implements RecvByteBufAllocator {
  /** Shorter payloads come in an ordinary buffer, with what follows them. */
  static final int MIN_BYTES = 32 << 10;

  /** From this size on, an extra system call costs less than copying the start of a payload. */
  static final int STREAM_BYTES = 128 << 10;

  /** Enough for the prefix and header of the largest block write. */
  static final int HEAD_BYTES = 1 << 10;

  private final FrameReader reader;
  private final AdaptiveRecvByteBufAllocator other =
      new AdaptiveRecvByteBufAllocator(2 << 10, 16 << 10, 256 << 10);

  PayloadAllocator(FrameReader reader) {
    this.reader = reader;
  }

  @Override
  @SuppressWarnings(
      "deprecation") // the interface names the old type of handle, the channels want the new one
  public Handle newHandle() {
    return new PayloadHandle(other.newHandle());
  }

  @SuppressWarnings("deprecation")
  private final class PayloadHandle extends DelegatingHandle implements ExtendedHandle {
    PayloadHandle(Handle delegate) {
      super(delegate);
    }

    @Override
    public ByteBuf allocate(ByteBufAllocator alloc) {
      ByteBuf payload = reader.directTarget();
      if (payload != null) {
        return payload.retain();
      }
      return reader.streaming() ? alloc.ioBuffer(HEAD_BYTES) : super.allocate(alloc);
    }

    @Override
    public boolean continueReading(UncheckedBooleanSupplier maybeMoreData) {
      return ((ExtendedHandle) delegate()).continueReading(maybeMoreData);
    }
  }
}
