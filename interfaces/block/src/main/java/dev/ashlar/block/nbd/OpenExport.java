package dev.ashlar.block.nbd;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.EOFException;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;

/**
 * A client's socket after the handshake. The server sends only simple replies on it.
 *
 * @param flags the transmission flags
 */
public record OpenExport(SocketChannel socket, long size, int flags) {
  private static final int GREETING_BYTES = 18;
  private static final int REPLY_HEADER_BYTES = 20;
  private static final int MAX_REPLY_BYTES = 1 << 16;

  /**
   * Negotiates an export on a blocking socket, and closes the socket if that fails. A refusal by
   * the server's policy has the code PERMISSION.
   */
  public static OpenExport negotiate(SocketChannel socket, String export) throws IOException {
    try {
      if (receive(socket, GREETING_BYTES).getLong() != Nbd.INIT_MAGIC) {
        throw new ProtocolException("The server does not speak NBD");
      }
      byte[] name = export.getBytes(StandardCharsets.UTF_8);
      int optionBytes = Integer.BYTES + name.length + Short.BYTES;
      ByteBuffer go = ByteBuffer.allocate(20 + optionBytes);
      go.putInt(Nbd.FLAG_FIXED_NEWSTYLE | Nbd.FLAG_NO_ZEROES);
      go.putLong(Nbd.OPTION_MAGIC).putInt(Nbd.OPT_GO).putInt(optionBytes);
      send(socket, go.putInt(name.length).put(name).putShort((short) 0).flip());
      return awaitExport(socket);
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  private static OpenExport awaitExport(SocketChannel socket) throws IOException {
    OpenExport export = null;
    while (true) {
      ByteBuffer header = receive(socket, REPLY_HEADER_BYTES);
      int type = header.getInt(12);
      ByteBuffer body = receive(socket, Math.clamp(header.getInt(16), 0, MAX_REPLY_BYTES));
      if (type == Nbd.REP_INFO) {
        if (body.getShort() == Nbd.INFO_EXPORT) {
          export = new OpenExport(socket, body.getLong(), Short.toUnsignedInt(body.getShort()));
        }
      } else if (type == Nbd.REP_ACK && export != null) {
        return export;
      } else {
        throw new AshlarException(
            type == Nbd.REP_ERR_POLICY ? ErrorCode.PERMISSION : ErrorCode.UNAVAILABLE,
            StandardCharsets.UTF_8.decode(body).toString());
      }
    }
  }

  public boolean isReadOnly() {
    return (flags & Nbd.FLAG_READ_ONLY) != 0;
  }

  static ByteBuffer receive(SocketChannel socket, int bytes) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate(bytes);
    receive(socket, buffer);
    return buffer.flip();
  }

  static void receive(SocketChannel socket, ByteBuffer target) throws IOException {
    while (target.hasRemaining()) {
      if (socket.read(target) < 0) {
        throw new EOFException("The gateway closed the connection");
      }
    }
  }

  static void send(SocketChannel socket, ByteBuffer... parts) throws IOException {
    for (ByteBuffer part : parts) {
      while (part.hasRemaining()) {
        socket.write(parts);
      }
    }
  }
}
