package dev.ashlar.replication;

import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.ChangeSink;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.RecordCodec;
import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.zip.CRC32C;

/** Writes records as a stream; see docs/design/FORMATS.md. The target stays open. */
public final class StreamWriter implements ChangeSink {
  static final byte[] MAGIC = "ASHLAR STREAM 1\n".getBytes(StandardCharsets.US_ASCII);
  static final int MAX_RECORD_BYTES = 16 << 20;

  private final DataOutputStream out;
  private final boolean clones;
  private int checksum;

  /** For a stream that every release can receive. */
  public StreamWriter(OutputStream target) {
    this(target, false);
  }

  /**
   * Writes to a target, with or without clones.
   *
   * @param clones whether the stream may have {@link Change.Clone}, which 0.4.0 cannot receive
   */
  public StreamWriter(OutputStream target, boolean clones) {
    this.clones = clones;
    out = new DataOutputStream(new BufferedOutputStream(target, 256 << 10));
  }

  /**
   * Each checksum covers the one before it, so that no record can be dropped, repeated or moved.
   */
  static int checksum(int previous, byte[] record) {
    CRC32C crc = new CRC32C();
    crc.update(ByteBuffer.allocate(Integer.BYTES).putInt(previous).array());
    crc.update(record);
    return (int) crc.getValue();
  }

  @Override
  public boolean acceptsClones() {
    return clones;
  }

  @Override
  public void accept(Change change) throws IOException {
    byte[] record = RecordCodec.encodeTagged((Record) change);
    if (record.length > MAX_RECORD_BYTES) {
      throw new AshlarException(
          ErrorCode.TOO_LARGE,
          "A file has more than 16 MiB of extended attributes, which a stream cannot hold");
    }
    if (change instanceof Change.Header) {
      out.write(MAGIC);
    }
    checksum = checksum(checksum, record);
    out.writeInt(record.length);
    out.writeInt(checksum);
    out.write(record);
    if (change instanceof Change.End) {
      out.flush();
    }
  }
}
