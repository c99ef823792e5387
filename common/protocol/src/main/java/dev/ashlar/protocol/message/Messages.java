package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import java.nio.ByteBuffer;

/** Encodes and decodes a {@link Message} with its tag. */
public final class Messages {
  private Messages() {}

  public static byte[] encode(Message message) {
    return RecordCodec.encodeTagged((Record) message);
  }

  /** Fails if bytes follow the message. */
  public static Message decode(byte[] bytes) throws DecodeException {
    return present(RecordCodec.decodeTagged(Message.class, bytes));
  }

  public static Message decode(ByteBuffer in) throws DecodeException {
    return present(RecordCodec.decodeTagged(Message.class, in));
  }

  private static Message present(Message message) throws DecodeException {
    return message instanceof PreviousRequest previous ? previous.present() : message;
  }
}
