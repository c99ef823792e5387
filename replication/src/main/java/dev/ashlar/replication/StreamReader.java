package dev.ashlar.replication;

import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.ChangeSink;
import dev.ashlar.client.transfer.ChangeSource;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.util.Arrays;

/**
 * Reads a stream, which may come from anywhere. It checks the checksums and the form of each
 * record; their order is left to the receiver. Fails with CORRUPT or INVALID. The source stays
 * open.
 */
public final class StreamReader implements ChangeSource {
  /** How far {@link #preview} reads ahead in a source that cannot be read twice. */
  private static final int PREVIEW_BYTES = 8 << 20;

  private final InputStream source;
  private final long origin;
  private DataInputStream in;
  private final Change.Header header;
  private int checksum;
  private long position;

  /** Reads the header. */
  public StreamReader(InputStream source) throws IOException {
    this.source = source;
    origin = origin(source);
    in = buffered(source);
    byte[] magic = in.readNBytes(StreamWriter.MAGIC.length);
    if (!Arrays.equals(magic, StreamWriter.MAGIC)) {
      throw new AshlarException(
          ErrorCode.INVALID,
          (magic.length == 0
                  ? "The input is empty"
                  : "The input is not a stream that this version can read")
              + ": give it the output of 'ashlar send' or 'ashlar volume send'");
    }
    position = magic.length;
    if (!(next() instanceof Change.Header first)
        || !SnapshotNames.isValid(first.name())
        || first.volumeBytes() < 0
        || !(first.base().isEmpty()
            || Arrays.stream(first.base().split("@", 2)).allMatch(SnapshotNames::isValid))) {
      throw damaged("it has no valid header");
    }
    header = first;
  }

  private static DataInputStream buffered(InputStream source) {
    return new DataInputStream(new BufferedInputStream(source, 256 << 10));
  }

  /** The first record of the stream. */
  @Override
  public Change.Header header() {
    return header;
  }

  /** Passes all records after the header to a sink; the last only if nothing follows it. */
  @Override
  public void transferTo(ChangeSink sink) throws IOException {
    transferTo(sink, Long.MAX_VALUE);
  }

  /** Shows a sink the records of a file, or the first ones of a pipe, without consuming them. */
  @Override
  public void preview(ChangeSink sink) throws IOException {
    FileChannel file = origin < 0 ? null : ((FileInputStream) source).getChannel();
    long start = position;
    int startChecksum = checksum;

    in.mark(file == null ? PREVIEW_BYTES + 2 * StreamWriter.MAX_RECORD_BYTES : 0);
    try {
      transferTo(sink, file == null ? start + PREVIEW_BYTES : Long.MAX_VALUE);
    } finally {
      position = start;
      checksum = startChecksum;
      if (file == null) {
        in.reset();
        in.mark(0); // or the buffer would go on growing
      } else {
        file.position(origin + start);
        in = buffered(source);
      }
    }
  }

  /** The position of a source that is a file; negative for any other. */
  private static long origin(InputStream source) {
    try {
      return source instanceof FileInputStream file ? file.getChannel().position() : -1;
    } catch (IOException notSeekable) {
      return -1;
    }
  }

  private void transferTo(ChangeSink sink, long limit) throws IOException {
    Change change;
    do {
      change = next();
      if (!isWellFormed(change)) {
        throw damaged("a record has impossible values");
      }
      if (change instanceof Change.End && in.read() >= 0) {
        throw damaged("bytes follow its end");
      }
      sink.accept(change);
    } while (!(change instanceof Change.End) && position < limit);
  }

  private Change next() throws IOException {
    try {
      int length = in.readInt();
      int expected = in.readInt();
      if (length <= 0 || length > StreamWriter.MAX_RECORD_BYTES) {
        throw damaged("a record has an invalid length");
      }
      byte[] record = in.readNBytes(length);
      if (record.length < length) {
        throw new EOFException();
      }
      checksum = StreamWriter.checksum(checksum, record);
      if (checksum != expected) {
        throw damaged("a record does not match its checksum");
      }
      Change change = RecordCodec.decodeTagged(Change.class, record);
      position += 2L * Integer.BYTES + length;
      return change;
    } catch (EOFException e) {
      throw damaged("it is truncated");
    } catch (DecodeException e) {
      throw damaged(String.valueOf(e.getMessage()));
    }
  }

  private static boolean isWellFormed(Change change) {
    return switch (change) {
      case Change.Header _ -> false;
      case Change.Data m ->
          m.bytes().length <= Change.MAX_DATA_BYTES && isRange(m.offset(), m.bytes().length);
      case Change.Hole m -> isRange(m.offset(), m.length());
      case Change.Clone m ->
          isRange(m.offset(), m.length()) && isRange(m.sourceOffset(), m.length());
      case Change.Create m -> m.metadata().size() >= 0;
      case Change.Update m -> m.metadata().size() >= 0;
      default -> true;
    };
  }

  private static boolean isRange(long offset, long length) {
    return offset >= 0 && length > 0 && offset <= Long.MAX_VALUE - length;
  }

  private AshlarException damaged(String reason) {
    return new AshlarException(
        ErrorCode.CORRUPT,
        "The stream is damaged at byte " + position + ": " + reason + ". Send it again");
  }
}
