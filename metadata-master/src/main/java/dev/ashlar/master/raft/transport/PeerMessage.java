package dev.ashlar.master.raft.transport;

import dev.ashlar.master.raft.RaftSettings;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/**
 * A frame on the Raft port, which carries one Ratis message. Each request is answered before the
 * next is sent. Both sides first send a greeting (left) and then frames (right), all big endian:
 *
 * <pre>
 *  0  u32 magic "ASHR"                  0  u32 length of all that follows
 *  4  u16 version, 1                    4  u8  kind
 *                                       5      the message, as a Ratis protobuf
 * </pre>
 *
 * @param kind the message type; a reply has the type of its request, or {@link #REFUSAL}
 */
public record PeerMessage(byte kind, byte[] body) {
  public static final byte VOTE = 1;
  public static final byte APPEND = 2;
  public static final byte SNAPSHOT = 3;
  static final byte ELECTION = 4;

  /** Marks an error reply, whose body is the reason as text. */
  static final byte REFUSAL = 0;

  /** Fits the largest log entry or snapshot chunk, with its envelope. */
  static final int MAX_BODY_BYTES = RaftSettings.MAX_ENTRY_BYTES + (1 << 20);

  private static final int MAGIC = 0x41534852;
  private static final short VERSION = 1;
  private static final int GREETING_BYTES = 6;
  private static final int HEAD_BYTES = 5;

  public static void greet(OutputStream out) throws IOException {
    out.write(ByteBuffer.allocate(GREETING_BYTES).putInt(MAGIC).putShort(VERSION).array());
  }

  /**
   * Reads the peer's greeting.
   *
   * @throws IOException if the magic number or the version is wrong
   */
  public static void expectGreeting(InputStream in) throws IOException {
    byte[] bytes = in.readNBytes(GREETING_BYTES);
    if (bytes.length < GREETING_BYTES) {
      throw new EOFException("The connection ended before a greeting");
    }
    ByteBuffer greeting = ByteBuffer.wrap(bytes);
    if (greeting.getInt() != MAGIC) {
      throw new IOException(
          "The peer is not a master's Raft port, or only one of the two masters has credentials");
    }
    short version = greeting.getShort();
    if (version != VERSION) {
      throw new IOException(
          "The other master speaks version "
              + version
              + " of the Raft port's protocol and this one "
              + VERSION
              + ": run the same program on both");
    }
  }

  public static void write(OutputStream out, byte kind, MessageLite message) throws IOException {
    byte[] frame = frame(kind, message.getSerializedSize());
    CodedOutputStream body =
        CodedOutputStream.newInstance(frame, HEAD_BYTES, frame.length - HEAD_BYTES);
    message.writeTo(body);
    body.checkNoSpaceLeft();
    out.write(frame);
  }

  static void refuse(OutputStream out, String reason) throws IOException {
    byte[] text = reason.getBytes(StandardCharsets.UTF_8);
    byte[] frame = frame(REFUSAL, text.length);
    System.arraycopy(text, 0, frame, HEAD_BYTES, text.length);
    out.write(frame);
  }

  private static byte[] frame(byte kind, int length) throws IOException {
    if (length > MAX_BODY_BYTES) {
      throw new IOException(
          "A message between masters has " + length + " bytes, but the limit is " + MAX_BODY_BYTES);
    }
    byte[] frame = new byte[HEAD_BYTES + length];
    ByteBuffer.wrap(frame).putInt(length + 1).put(kind);
    return frame;
  }

  /**
   * Reads one message. Memory is allocated as bytes arrive, not for the announced length.
   *
   * @throws EOFException if the peer has closed the connection
   */
  public static PeerMessage read(InputStream in) throws IOException {
    ByteBuffer head = ByteBuffer.wrap(in.readNBytes(HEAD_BYTES));
    if (head.remaining() < HEAD_BYTES) {
      throw new EOFException("The connection has ended");
    }
    int length = head.getInt() - 1;
    if (length < 0 || length > MAX_BODY_BYTES) {
      throw new IOException("A message between masters is announced with " + length + " bytes");
    }
    byte[] body = in.readNBytes(length);
    if (body.length < length) {
      throw new EOFException("The connection ended within a message");
    }
    return new PeerMessage(head.get(), body);
  }

  /** Returns the reason in an error reply. */
  String text() {
    return new String(body, StandardCharsets.UTF_8);
  }
}
