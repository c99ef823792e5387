package dev.ashlar.cli.internal.repair;

import dev.ashlar.protocol.internal.LostPiece;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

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
    Pieces pieces,
    Original original,
    List<GoodCopies.Opener> copies) {
  /** Visits lost pieces. */
  @FunctionalInterface
  public interface Pieces {
    void forEach(Consumer<LostPiece> visitor) throws IOException;
  }

  public long lostBytes() throws IOException {
    long[] sum = {0};
    pieces.forEach(piece -> sum[0] += piece.length());
    return sum[0];
  }
}
