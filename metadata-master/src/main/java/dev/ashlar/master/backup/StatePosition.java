package dev.ashlar.master.backup;

import java.util.Comparator;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Orders the states of one cluster's metadata as Raft orders logs, and across recoveries.
 *
 * @param timeline increases whenever an operator accepts older metadata
 * @param term that of the last log entry
 */
public record StatePosition(long timeline, long term, long index)
    implements Comparable<StatePosition> {
  private static final Pattern TEXT =
      Pattern.compile("timeline (\\d{1,19}), term (\\d{1,18}), entry (\\d{1,18})");

  /** Finds the result of {@link #toString} in a text. */
  static Optional<StatePosition> find(String text) {
    Matcher found = TEXT.matcher(text);
    return found.find()
        ? Optional.of(
            new StatePosition(
                Long.parseUnsignedLong(found.group(1)),
                Long.parseLong(found.group(2)),
                Long.parseLong(found.group(3))))
        : Optional.empty();
  }

  public boolean isAfter(StatePosition other) {
    return compareTo(other) > 0;
  }

  @Override
  public int compareTo(StatePosition other) {
    return Comparator.comparingLong(StatePosition::timeline)
        .thenComparingLong(StatePosition::term)
        .thenComparingLong(StatePosition::index)
        .compare(this, other);
  }

  @Override
  public String toString() {
    return "timeline " + timeline + ", term " + term + ", entry " + index;
  }
}
