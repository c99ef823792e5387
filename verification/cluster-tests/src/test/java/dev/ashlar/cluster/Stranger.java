package dev.ashlar.cluster;

import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.Messages;
import dev.ashlar.protocol.rpc.Role;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * A raw protocol client (docs/design/PROTOCOL.md), which can also send bytes that no real client
 * would.
 */
final class Stranger implements AutoCloseable {
  private static final int PREFIX = 17;
  private static final int GREETING = 7;
  private static final byte REQUEST = 1;
  private static final int LIMIT_MS = 30_000;

  private final Socket socket;
  private final DataInputStream in;
  private final DataOutputStream out;
  private long requestId;

  /** Connects, and performs a valid handshake. */
  Stranger(String address, Role role) throws IOException {
    socket = connect(address);
    socket.setSoTimeout(LIMIT_MS);
    socket.setTcpNoDelay(true);
    in = new DataInputStream(socket.getInputStream());
    out = new DataOutputStream(new BufferedOutputStream(socket.getOutputStream()));
    out.write(greeting(1, role));
    out.flush();
    in.skipNBytes(GREETING);
  }

  static Socket connect(String address) throws IOException {
    int colon = address.lastIndexOf(':');
    return new Socket(address.substring(0, colon), Integer.parseInt(address.substring(colon + 1)));
  }

  @SuppressWarnings("EnumOrdinal") // the ordinal is the wire format
  static byte[] greeting(int version, Role role) {
    return ByteBuffer.allocate(GREETING)
        .putInt(0x4153484C)
        .putShort((short) version)
        .put((byte) role.ordinal())
        .array();
  }

  /**
   * Builds a frame prefix.
   *
   * @param length the declared length of the rest of the frame
   */
  static byte[] frameHead(int length, long id, int headerLength) {
    return ByteBuffer.allocate(PREFIX)
        .putInt(length)
        .put(REQUEST)
        .putLong(id)
        .putInt(headerLength)
        .array();
  }

  /** Sends one frame with this header and payload, and returns the reply. */
  Message ask(byte[] header, byte[] payload) throws IOException {
    requestId++;
    out.write(frameHead(PREFIX - 4 + header.length + payload.length, requestId, header.length));
    out.write(header);
    out.write(payload);
    out.flush();
    byte[] frame = in.readNBytes(in.readInt());
    ByteBuffer reply = ByteBuffer.wrap(frame, 1, frame.length - 1);
    if (reply.getLong() != requestId) {
      throw new IOException("The reply has the wrong request id");
    }
    int length = reply.getInt();
    try {
      return Messages.decode(reply.slice().limit(length));
    } catch (DecodeException e) {
      throw new IOException(e);
    }
  }

  /**
   * Sends raw bytes, and returns all that the server sends until it closes the connection or goes
   * silent.
   */
  static String sendRaw(String address, byte[]... parts) throws IOException {
    StringBuilder received = new StringBuilder();
    try (Socket socket = connect(address)) {
      socket.setSoTimeout(300);
      try {
        OutputStream out = socket.getOutputStream();
        for (byte[] part : parts) {
          out.write(part);
        }
        out.flush();
        byte[] buffer = new byte[1000];
        for (int n = 0; n >= 0; n = socket.getInputStream().read(buffer)) {
          received.append(new String(buffer, 0, n, StandardCharsets.ISO_8859_1));
        }
      } catch (IOException e) {
        // The server closed the connection, or is waiting for the rest of a frame. Both are
        // acceptable.
      }
    }
    return received.toString();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
