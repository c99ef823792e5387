package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.diff.ChangedRanges;
import dev.ashlar.client.diff.TreeDifferences;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Sends the content of one file of a snapshot, or the ranges in which it differs from an earlier
 * version.
 */
final class ContentSender {
  private static final int MAX_PIECES = 256;

  private final FileReader reader;
  private final ChangeSink sink;
  private final List<Change.Data> pieces = new ArrayList<>();
  private int bytes;

  /** The pending clone record. It is sent once the next range does not extend it. */
  private Change.@Nullable Clone clone;

  private ContentSender(FileReader reader, ChangeSink sink) {
    this.reader = reader;
    this.sink = sink;
  }

  /**
   * @param before null if the file is new
   * @param clones null to send shared data like any other
   */
  static void send(
      AshlarFileSystem fs,
      @Nullable Attr before,
      Attr file,
      @Nullable CloneIndex clones,
      ChangeSink sink)
      throws IOException {
    if (file.size() <= sink.delivered()
        || (before != null && TreeDifferences.isSameVersion(before, file))) {
      return;
    }
    try (FileReader reader = fs.reader(file.inode())) {
      ContentSender sender = new ContentSender(reader, sink);
      if (before == null && clones == null) {
        sender.sendAll(sink.delivered());
      } else {
        sender.sendChanges(new ChangedRanges(fs, before, file), clones);
      }
      sender.flush();
    }
  }

  /**
   * A file of the receiver.
   *
   * @param basePath see {@link DifferenceFilter}
   */
  record Original(AshlarFileSystem fs, Attr file, String basePath) {}

  /** Sends the ranges in which a file differs from an unrelated one, and closes it. */
  static void sendDifferences(AshlarFileSystem fs, Original original, Attr file, ChangeSink sink)
      throws IOException {
    try (FileReader reader = original.fs.reader(original.file.inode())) {
      ChangeSink filter =
          new DifferenceFilter(
              sink,
              (offset, length) -> {
                byte[] bytes = new byte[length];
                var _ = reader.read(offset, ByteBuffer.wrap(bytes));
                return bytes;
              },
              Math.min(reader.size(), file.size()),
              original.basePath);
      send(fs, null, file, null, filter);
      filter.accept(new Change.Close());
    }
  }

  /** Sends each range that would get data as a clone without a source, and reads none. */
  static void outline(
      AshlarFileSystem fs,
      @Nullable Attr before,
      @Nullable Original original,
      Attr file,
      ChangeSink sink)
      throws IOException {
    if (original != null) {
      sink.accept(new Change.Hole(0, original.file.size()));
      if (original.fs.allocatedBytes(original.file.inode()) < original.file.size()) {
        return; // its holes stay where the file has zeros, which only reading can tell
      }
    }
    ChangedRanges changes = new ChangedRanges(fs, before, file);
    for (ChangedRanges.Range range = changes.next(); range != null; range = changes.next()) {
      sink.accept(
          range.hasData()
              ? new Change.Clone(range.offset(), range.length(), "", 0, 0)
              : new Change.Hole(range.offset(), range.length()));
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

  private void sendChanges(ChangedRanges changes, @Nullable CloneIndex clones) throws IOException {
    for (ChangedRanges.Range range = changes.next(); range != null; range = changes.next()) {
      if (!range.hasData()) {
        flush();
        sink.accept(new Change.Hole(range.offset(), range.length()));
      } else if (clones == null) {
        add(range.offset(), range.end());
      } else {
        for (long at = Math.max(range.offset(), sink.delivered()); at < range.end(); ) {
          CloneIndex.Piece piece = clones.find(changes, at, range.end());
          if (piece.record() == null) {
            add(at, piece.end());
          } else {
            addClone(piece.record());
          }
          at = piece.end();
        }
      }
    }
  }

  private void addClone(Change.Clone next) throws IOException {
    if (clone != null
        && clone.offset() + clone.length() == next.offset()
        && clone.sourceOffset() + clone.length() == next.sourceOffset()
        && clone.basePath().equals(next.basePath())
        && clone.link() == next.link()) {
      clone =
          new Change.Clone(
              clone.offset(),
              clone.length() + next.length(),
              next.basePath(),
              next.link(),
              clone.sourceOffset());
    } else {
      flush();
      clone = next;
    }
  }

  /** Queues a range to read. Small pieces are batched; full ones use read-ahead. */
  private void add(long from, long to) throws IOException {
    for (long at = from; at < to; at += Change.MAX_DATA_BYTES) {
      Change.Data piece =
          new Change.Data(at, new byte[(int) Math.min(Change.MAX_DATA_BYTES, to - at)]);
      if (clone != null
          || bytes + piece.bytes().length > Change.MAX_DATA_BYTES
          || pieces.size() == MAX_PIECES) {
        flush();
      }
      pieces.add(piece);
      bytes += piece.bytes().length;
    }
  }

  private void flush() throws IOException {
    if (clone != null) {
      sink.accept(clone);
      clone = null;
    }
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
