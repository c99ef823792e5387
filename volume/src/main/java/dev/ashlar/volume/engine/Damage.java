package dev.ashlar.volume.engine;

import dev.ashlar.volume.log.RangeSet.Range;
import java.util.ArrayList;
import java.util.List;

/**
 * How a volume whose log has lost footers, a checkpoint or map pages differs from its last
 * acknowledged state. Lost data blocks are not listed here: reading them fails.
 *
 * @param droppedBytes the length of the end of the log that the state does not include
 * @param hasLaterWrites whether that end has readable writes, which follow lost ones
 * @param uncertain byte ranges of the volume in which single blocks may have earlier content
 */
public record Damage(long droppedBytes, boolean hasLaterWrites, List<Range> uncertain) {
  private static final int NAMED_RANGES = 5;

  /** Whether the volume had exactly this content at some time. */
  public boolean isConsistent() {
    return uncertain.isEmpty();
  }

  /** Describes the damage for the owner of the volume. */
  public String describe() {
    return describe(true);
  }

  /**
   * @param laterWritesRemain false once salvaging has removed them
   */
  public String describe(boolean laterWritesRemain) {
    List<String> sentences = new ArrayList<>();
    if (droppedBytes > 0) {
      sentences.add(
          "Recent writes are lost, so it falls back to an earlier "
              + (isConsistent() ? "consistent " : "")
              + "state that lacks the last "
              + droppedBytes / 1024
              + " KiB of its log");
    }
    if (hasLaterWrites && laterWritesRemain) {
      sentences.add(
          "Some later writes are readable; 'volume export --skip-errors' and 'volume salvage'"
              + " keep them");
    }
    if (!isConsistent()) {
      List<String> named =
          uncertain.stream().limit(NAMED_RANGES).map(r -> r.start() + " to " + r.end()).toList();
      int more = uncertain.size() - named.size();
      sentences.add(
          "The record of some writes or trims is lost, so blocks in volume bytes "
              + String.join(", ", named)
              + (more > 0 ? " and " + more + " more ranges" : "")
              + " may have earlier content");
    }
    return sentences.isEmpty()
        ? "Its block map was lost and has been rebuilt; no write is missing from it"
        : String.join(". ", sentences);
  }
}
