package dev.ashlar.replication;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Sends the content of one file of a snapshot, or the ranges in which it differs from an earlier
 * version.
 */
@NullMarked
final class ContentSender {
  private static final int MAX_PIECES = 256;

  private final FileReader reader;
  private final ChangeSink sink;
  private final List<Change.Data> pieces = new ArrayList<>();
  private int bytes;

  private ContentSender(FileReader reader, ChangeSink sink) {
    this.reader = reader;
    this.sink = sink;
  }

  /**
   * @param before null if the file is new
   */
  static void send(AshlarFileSystem fs, @Nullable Attr before, Attr file, ChangeSink sink)
      throws IOException {
    if (file.size() <= sink.delivered()
        || (before != null && TreeDifferences.isSameVersion(before, file))) {
      return;
    }
    try (FileReader reader = fs.reader(file.inode())) {
      ContentSender sender = new ContentSender(reader, sink);
      if (before == null) {
        sender.sendAll(sink.delivered());
      } else {
        sender.sendChanges(new ChangedRanges(fs, before, file));
      }
      sender.flush();
    }
  }

  private void sendAll(long from) throws IOException {
    for (long at = from; at < reader.size(); ) {
      List<DataRange> ranges = reader.dataRanges(at, reader.size() - at, MAX_PIECES);
      for (DataRange range : ranges) {
        add(range.offset(), range.end());
      }
      at = ranges.size() < MAX_PIECES ? reader.size() : ranges.getLast().end();
    }
  }

  private void sendChanges(ChangedRanges changes) throws IOException {
    for (ChangedRanges.Range range = changes.next(); range != null; range = changes.next()) {
      if (range.hasData()) {
        add(range.offset(), range.end());
      } else {
        flush();
        sink.accept(new Change.Hole(range.offset(), range.length()));
      }
    }
  }

  /** Small pieces are read together, and full ones in sequence, which reads ahead. */
  private void add(long from, long to) throws IOException {
    for (long at = from; at < to; at += Change.MAX_DATA_BYTES) {
      Change.Data piece =
          new Change.Data(at, new byte[(int) Math.min(Change.MAX_DATA_BYTES, to - at)]);
      if (bytes + piece.bytes().length > Change.MAX_DATA_BYTES || pieces.size() == MAX_PIECES) {
        flush();
      }
      pieces.add(piece);
      bytes += piece.bytes().length;
    }
  }

  private void flush() throws IOException {
    if (pieces.size() == 1 && bytes == Change.MAX_DATA_BYTES) {
      var _ = reader.read(pieces.getFirst().offset(), ByteBuffer.wrap(pieces.getFirst().bytes()));
    } else if (!pieces.isEmpty()) {
      reader.read(
          pieces.stream().mapToLong(Change.Data::offset).toArray(),
          pieces.stream().map(piece -> ByteBuffer.wrap(piece.bytes())).toArray(ByteBuffer[]::new));
    }
    for (Change.Data piece : pieces) {
      sink.accept(piece);
    }
    pieces.clear();
    bytes = 0;
  }
}
