package dev.ashlar.block.command;

import dev.ashlar.cli.Sizes;
import dev.ashlar.volume.log.RangeSet.Range;
import java.io.PrintStream;
import java.util.List;

/** Lists the lost ranges of a volume that were replaced by zeros. */
public final class LostRanges {
  private LostRanges() {}

  public static void print(List<Range> lost, PrintStream out) {
    for (Range range : lost) {
      out.println("lost: volume bytes " + range.start() + " to " + range.end());
    }
    if (!lost.isEmpty()) {
      long bytes = lost.stream().mapToLong(Range::length).sum();
      out.println(Sizes.human(bytes) + " of lost data were replaced by zeros");
    }
  }
}
