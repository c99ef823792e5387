package dev.ashlar.master.state.table;

import dev.ashlar.master.store.StoreException;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.Messages;

/**
 * Encodes and decodes the values in the store. A value that cannot be decoded means that the store
 * is damaged.
 */
public final class Encoding {
  private Encoding() {}

  static byte[] encode(Record row) {
    return RecordCodec.encode(row);
  }

  public static <T extends Record> T decode(Class<T> type, byte[] bytes) {
    try {
      return RecordCodec.decode(type, bytes);
    } catch (DecodeException e) {
      throw new StoreException(
          "The metadata store holds a "
              + type.getSimpleName()
              + " that cannot be read: "
              + e.getMessage(),
          e);
    }
  }

  public static byte[] encodeMessage(Message message) {
    return Messages.encode(message);
  }

  public static Message decodeMessage(byte[] bytes) {
    try {
      return Messages.decode(bytes);
    } catch (DecodeException e) {
      throw new StoreException(
          "The metadata store holds a reply that cannot be read: " + e.getMessage(), e);
    }
  }
}
