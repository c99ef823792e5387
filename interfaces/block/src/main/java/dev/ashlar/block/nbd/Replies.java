package dev.ashlar.block.nbd;

import java.nio.ByteBuffer;

/** Encodes the replies of the transmission phase in the form that a client has negotiated. */
record Replies(boolean structured) {
  ByteBuffer success(Request request) {
    return simple(request, 0);
  }

  /** The header of {@code length} bytes of a read, which start at a volume offset. */
  ByteBuffer data(Request request, long offset, int length) {
    boolean last = offset + length == request.offset() + request.length();
    return structured
        ? chunk(request, last, Nbd.REPLY_TYPE_OFFSET_DATA, 8, length).putLong(offset).flip()
        : simple(request, 0);
  }

  /** The header of a list of block status descriptors. */
  ByteBuffer blockStatus(Request request, int context, boolean last, int descriptorBytes) {
    return chunk(request, last, Nbd.REPLY_TYPE_BLOCK_STATUS, 4, descriptorBytes)
        .putInt(context)
        .flip();
  }

  ByteBuffer error(Request request, Request.Failure failure) {
    if (!structured) {
      return simple(request, failure.error());
    }
    byte[] message = Nbd.message(failure.message());
    return chunk(request, true, Nbd.REPLY_TYPE_ERROR, 6 + message.length, 0)
        .putInt(failure.error())
        .putShort((short) message.length)
        .put(message)
        .flip();
  }

  private static ByteBuffer simple(Request request, int error) {
    return ByteBuffer.allocate(16)
        .putInt(Nbd.SIMPLE_REPLY_MAGIC)
        .putInt(error)
        .putLong(request.cookie())
        .flip();
  }

  /** The header of a structured chunk, with room for its first {@code inlineBytes}. */
  private static ByteBuffer chunk(
      Request request, boolean last, int type, int inlineBytes, int followingBytes) {
    return ByteBuffer.allocate(20 + inlineBytes)
        .putInt(Nbd.STRUCTURED_REPLY_MAGIC)
        .putShort(last ? Nbd.REPLY_FLAG_DONE : 0)
        .putShort((short) type)
        .putLong(request.cookie())
        .putInt(inlineBytes + followingBytes);
  }
}
