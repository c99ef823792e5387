package dev.ashlar.block.image;

import dev.ashlar.volume.engine.BlockDevice;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;

/** Random access to an image, which is a local file or a volume. */
public record ImageBytes(long size, Source source) {
  /** Fills a buffer from a range within the image. */
  @FunctionalInterface
  interface Source {
    void read(long offset, ByteBuffer target) throws IOException;
  }

  public static ImageBytes of(FileChannel file) throws IOException {
    return new ImageBytes(
        file.size(),
        (offset, target) -> {
          for (int count = 0; count >= 0 && target.hasRemaining(); ) {
            count = file.read(target, offset + target.position());
          }
        });
  }

  /** The first {@code size} bytes of a device. */
  public static ImageBytes of(BlockDevice device, long size) {
    return new ImageBytes(size, device::read);
  }

  /** Returns a big-endian buffer. Bytes outside of the image read as zeros. */
  ByteBuffer read(long offset, int length) throws IOException {
    return ByteBuffer.wrap(bytes(offset, length));
  }

  public byte[] bytes(long offset, int length) throws IOException {
    byte[] bytes = new byte[length];
    if (offset >= 0 && offset < size) {
      source.read(offset, ByteBuffer.wrap(bytes, 0, (int) Math.min(length, size - offset)));
    }
    return bytes;
  }

  public InputStream stream() {
    return Channels.newInputStream(
        new ReadableByteChannel() {
          private long position;

          @Override
          public int read(ByteBuffer target) throws IOException {
            int length = (int) Math.min(target.remaining(), size - position);
            target.put(ImageBytes.this.read(position, length));
            position += length;
            return length == 0 && position == size ? -1 : length;
          }

          @Override
          public boolean isOpen() {
            return true;
          }

          @Override
          public void close() {}
        });
  }
}
