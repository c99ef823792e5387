package dev.ashlar.protocol.internal.archive;

import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.DataFormatException;
import java.util.zip.Deflater;
import java.util.zip.Inflater;

/**
 * A record as the archive stores it: its length (u32), its CRC32C (u32), and the deflated record.
 *
 * @param bytes all three
 */
public record ArchiveFrame<T extends Record>(T value, byte[] bytes) {
  private static final int HEADER_BYTES = 8;
  private static final int MAX_BYTES = 16 << 20;

  public static byte[] encode(Record value) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.writeBytes(new byte[HEADER_BYTES]);
    try (Deflater deflater = new Deflater(Deflater.BEST_SPEED)) {
      deflater.setInput(RecordCodec.encode(value));
      deflater.finish();
      byte[] buffer = new byte[16 << 10];
      while (!deflater.finished()) {
        out.write(buffer, 0, deflater.deflate(buffer));
      }
    }
    byte[] frame = out.toByteArray();
    int length = frame.length - HEADER_BYTES;
    ByteBuffer.wrap(frame)
        .putInt(length)
        .putInt(Checksums.crc(ByteBuffer.wrap(frame, HEADER_BYTES, length)));
    return frame;
  }

  /** The length of the frame at an offset, or 0 if it is incomplete or damaged. */
  static int lengthAt(byte[] file, int offset) {
    if (file.length - offset < HEADER_BYTES) {
      return 0;
    }
    ByteBuffer in = ByteBuffer.wrap(file).position(offset);
    int length = in.getInt();
    int crc = in.getInt();
    return length > 0
            && length <= in.remaining()
            && Checksums.crc(in.slice(in.position(), length)) == crc
        ? HEADER_BYTES + length
        : 0;
  }

  /** Reads the next frame of a stream. */
  public static <T extends Record> T read(Class<T> type, DataInputStream in) throws IOException {
    int length = in.readInt();
    if (length <= 0 || length > MAX_BYTES) {
      throw new DecodeException("a frame has an invalid length");
    }
    byte[] frame = ByteBuffer.allocate(HEADER_BYTES + length).putInt(length).array();
    in.readFully(frame, Integer.BYTES, frame.length - Integer.BYTES);
    if (lengthAt(frame, 0) == 0) {
      throw new DecodeException("a frame does not match its checksum");
    }
    return decode(type, frame).value;
  }

  /** Decodes a frame whose checksum is right. */
  static <T extends Record> ArchiveFrame<T> decode(Class<T> type, byte[] frame)
      throws DecodeException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (Inflater inflater = new Inflater()) {
      inflater.setInput(frame, HEADER_BYTES, frame.length - HEADER_BYTES);
      byte[] buffer = new byte[16 << 10];
      while (!inflater.finished()) {
        int length = inflater.inflate(buffer);
        if ((length == 0 && !inflater.finished()) || out.size() > MAX_BYTES) {
          throw new DecodeException("a frame is truncated or too large");
        }
        out.write(buffer, 0, length);
      }
    } catch (DataFormatException e) {
      throw new DecodeException("a frame cannot be inflated: " + e.getMessage());
    }
    return new ArchiveFrame<>(RecordCodec.decode(type, out.toByteArray()), frame);
  }
}
