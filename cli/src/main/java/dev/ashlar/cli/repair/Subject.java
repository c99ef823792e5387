package dev.ashlar.cli.repair;

import dev.ashlar.cli.fsck.DistinctBytes;
import java.io.IOException;
import java.util.List;

/**
 * One item that {@code ashlar repair} tries to heal: a version of a file, a volume, or a snapshot
 * of a volume, with its lost bytes and the good copies that may have them.
 *
 * @param label names it for a person
 * @param lostAtStart the bytes that were lost before the repair
 * @param pieces returns the ranges that are lost at the time of the call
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
