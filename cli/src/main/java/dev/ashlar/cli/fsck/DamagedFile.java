package dev.ashlar.cli.fsck;

import dev.ashlar.cli.Json;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.message.ExtentReply.Range;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One version of a file that has lost bytes. Its ranges are read from the scratch space of the
 * {@link Fsck} that found it.
 *
 * @param path the live file, or else the file in the newest snapshot that has this version
 * @param inode the number that opens {@code path}, which may be in a snapshot
 * @param links its number of names, of which {@code path} is one
 * @param snapshots its paths in all other snapshots that have this version, newest first
 * @param object null unless {@code path} is in a bucket
 * @param accepted whether an admin has accepted all of its loss
 * @param pieces the lost bytes in file order, with their places in the chunks
 */
public record DamagedFile(
    String path,
    long inode,
    long size,
    int links,
    List<String> snapshots,
    @Nullable S3Version object,
    long lostBytes,
    boolean accepted,
    Iterable<LostPiece> pieces) {
  /** The name of a file in S3. In a bucket without versions, the version id is "null". */
  public record S3Version(String bucket, String key, String versionId) {}

  /** The path, and those in snapshots. */
  public List<String> paths() {
    return Stream.concat(Stream.of(path), snapshots.stream()).toList();
  }

  /** The lost ranges of the file, with adjacent pieces joined. */
  public Iterable<Range> lost() {
    return () -> new Joined(pieces.iterator());
  }

  /** The fields of {@code fsck --json}. */
  public Map<String, @Nullable Object> json() {
    Map<String, @Nullable Object> fields = Json.fields(this);
    fields.remove("pieces");
    fields.put("lost", lost());
    return fields;
  }

  private static final class Joined implements Iterator<Range> {
    private final Iterator<LostPiece> pieces;
    private @Nullable LostPiece ahead;

    Joined(Iterator<LostPiece> pieces) {
      this.pieces = pieces;
    }

    @Override
    public boolean hasNext() {
      return ahead != null || pieces.hasNext();
    }

    @Override
    public Range next() {
      LostPiece first = ahead != null ? ahead : pieces.next();
      long end = first.offset();
      for (ahead = first; ahead != null && ahead.offset() == end; ) {
        end = ahead.end();
        ahead = pieces.hasNext() ? pieces.next() : null;
      }
      return new Range(first.offset(), end - first.offset());
    }
  }
}
