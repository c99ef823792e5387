package dev.ashlar.protocol.codec;

import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;

/** The untyped implementation of {@link dev.ashlar.protocol.codec.RecordCodec}. */
public final class Encodings {
  private Encodings() {}

  public static byte[] record(Record record) {
    return recordOutput(record).toBytes();
  }

  public static void record(Record record, ByteBuf out) {
    recordOutput(record).copyTo(out);
  }

  public static byte[] tagged(Object record) {
    return taggedOutput(record).toBytes();
  }

  public static void tagged(Object record, ByteBuf out) {
    taggedOutput(record).copyTo(out);
  }

  /** Reads one record and advances {@code bytes} past it. */
  public static Object readRecord(Class<?> type, ByteBuffer bytes) throws DecodeException {
    RecordInput in = input(bytes);
    int from = in.position();
    Object record = Plans.of(type).read(in);
    bytes.position(bytes.position() + in.position() - from);
    return record;
  }

  /** Reads a tag and its record, and advances {@code bytes} past them. */
  public static Object readTagged(Class<?> sealedType, ByteBuffer bytes) throws DecodeException {
    RecordInput in = input(bytes);
    int from = in.position();
    Object record = Plans.readTagged(sealedType, in);
    bytes.position(bytes.position() + in.position() - from);
    return record;
  }

  private static RecordOutput recordOutput(Record record) {
    RecordOutput out = new RecordOutput();
    Plans.of(record.getClass()).write(record, out);
    return out;
  }

  private static RecordOutput taggedOutput(Object record) {
    RecordOutput out = new RecordOutput();
    Plans.writeTagged(record, out);
    return out;
  }

  private static RecordInput input(ByteBuffer bytes) {
    if (bytes.hasArray()) {
      int from = bytes.arrayOffset() + bytes.position();
      return new RecordInput(bytes.array(), from, from + bytes.remaining());
    }
    byte[] copy = new byte[bytes.remaining()];
    bytes.duplicate().get(copy);
    return new RecordInput(copy, 0, copy.length);
  }
}
