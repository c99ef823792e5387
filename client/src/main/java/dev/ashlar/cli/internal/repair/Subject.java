package dev.ashlar.cli.internal.repair;

import dev.ashlar.cli.fsck.DistinctBytes;
import java.io.IOException;
import java.util.List;

/**
 * A version of a file, or a volume or one of its snapshots, that has lost bytes.
 *
 * @param label names it for a person
 * @param lostAtStart the bytes that were lost before the repair
 * @param pieces those that are lost at the time of each call
 * @param original judges the copies
 * @param copies the good copies to try, in order
 */
public record Subject(
    String label,
    long lostAtStart,
    DistinctBytes.Pieces pieces,
    Original original,
    List<GoodCopies.Opener> copies) {

  public long lostBytes() throws IOException {
    long[] sum = {0};
    pieces.forEach(piece -> sum[0] += piece.length());
    return sum[0];
  }
}
