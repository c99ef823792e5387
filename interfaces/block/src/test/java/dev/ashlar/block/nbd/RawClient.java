package dev.ashlar.block.nbd;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** An NBD client that can send arbitrary messages, including invalid ones. */
final class RawClient implements AutoCloseable {
  record Reply(long cookie, int error, ByteBuffer data) {}

  private final SocketChannel socket;
  private final Wire wire;
  private long cookie;

  RawClient(SocketAddress address) throws IOException {
    socket = SocketChannel.open(address);
    wire = new Wire(socket);
    assertEquals(
        "NBDMAGICIHAVEOPT\0\3", new String(wire.receive(18).array(), StandardCharsets.US_ASCII));
    send(1);
  }

  /** Encodes numbers in the width of their type, and strings with a length prefix. */
  static byte[] pack(Object... fields) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream out = new DataOutputStream(bytes);
    for (Object field : fields) {
      switch (field) {
        case Short number -> out.writeShort(number);
        case Integer number -> out.writeInt(number);
        case Long number -> out.writeLong(number);
        case String text ->
            out.write(pack(text.length(), text.getBytes(StandardCharsets.US_ASCII)));
        default -> out.write((byte[]) field);
      }
    }
    return bytes.toByteArray();
  }

  void send(Object... fields) throws IOException {
    wire.send(ByteBuffer.wrap(pack(fields)));
  }

  ByteBuffer receive(int bytes) throws IOException {
    return wire.receive(bytes);
  }

  /** Sends an option, and returns the type of its final reply. */
  int option(int option, Object... fields) throws IOException {
    byte[] data = pack(fields);
    send(Nbd.OPTION_MAGIC, option, data.length, data);
    while (true) {
      ByteBuffer header = receive(20);
      assertEquals(option, header.getInt(8));
      wire.skip(header.getInt(16));
      if (header.getInt(12) <= Nbd.REP_ACK) {
        return header.getInt(12);
      }
    }
  }

  RawClient go(String export, boolean structured) throws IOException {
    if (structured) {
      assertEquals(Nbd.REP_ACK, option(Nbd.OPT_STRUCTURED_REPLY));
      assertEquals(Nbd.REP_ACK, option(Nbd.OPT_SET_META_CONTEXT, export, 1, "base:allocation"));
    }
    assertEquals(Nbd.REP_ACK, option(Nbd.OPT_GO, export, (short) 0));
    return this;
  }

  /** Sends a request and returns its cookie. A write carries bytes of value 7. */
  long request(int type, int flags, long offset, int length) throws IOException {
    byte[] payload = new byte[type == Nbd.CMD_WRITE ? length : 0];
    Arrays.fill(payload, (byte) 7);
    send(Nbd.REQUEST_MAGIC, (short) flags, (short) type, ++cookie, offset, length, payload);
    return cookie;
  }

  Reply reply(int simplePayloadBytes) throws IOException {
    ByteBuffer header = receive(16);
    if (header.getInt(0) == Nbd.SIMPLE_REPLY_MAGIC) {
      return new Reply(
          header.getLong(8),
          header.getInt(4),
          receive(header.getInt(4) == 0 ? simplePayloadBytes : 0));
    }
    ByteBuffer data = receive(receive(4).getInt());
    int type = header.getChar(6);
    data.position(type == Nbd.REPLY_TYPE_OFFSET_DATA ? 8 : 4);
    if ((header.getShort(4) & Nbd.REPLY_FLAG_DONE) == 0) {
      Reply rest = reply(0);
      ByteBuffer all = ByteBuffer.allocate(data.remaining() + rest.data.remaining());
      return new Reply(rest.cookie, rest.error, all.put(data).put(rest.data).flip());
    }
    return new Reply(
        header.getLong(8), type == Nbd.REPLY_TYPE_ERROR ? data.getInt(0) : 0, data.slice());
  }

  Reply call(int type, int flags, long offset, int length) throws IOException {
    long sent = request(type, flags, offset, length);
    Reply reply = reply(type == Nbd.CMD_READ ? length : 0);
    assertEquals(sent, reply.cookie);
    return reply;
  }

  /** To the server this looks like the client's death, but replies can still be observed. */
  void shutdownOutput() throws IOException {
    socket.shutdownOutput();
  }

  @Override
  public void close() {
    wire.close();
  }
}
