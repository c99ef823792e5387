package dev.ashlar.master.leader;

import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Which old chunks of files readers may still need: those that a file lost since they looked at it.
 * What went before that is free to go, however often the file is opened again. For one thread at a
 * time.
 */
public final class Pins {
  /** What may have been decided before a reader came, and carried out after it saw the file. */
  private static final long MARGIN_NS = TimeUnit.MINUTES.toNanos(1);

  /** Moments within this time count as one. */
  private static final long TOGETHER_NS = TimeUnit.SECONDS.toNanos(10);

  /** Moments remembered: eleven days. */
  private static final int MOMENTS = 100_000;

  private final long termNs;
  private final LongSupplier clock;
  private final long beganNs;

  /** What time the log had, by this leader's clock. */
  private final NavigableMap<Long, Long> moments = new TreeMap<>();

  /** By inode: when each of its holds ends. */
  private final Map<Long, Map<Hold, Long>> ends = new HashMap<>();

  /**
   * @param from what was lost before this time of the log is not needed
   */
  private record Hold(long client, long from) {}

  /**
   * @param termNs how long a hold lasts that is not prolonged
   */
  Pins(long termNs, LongSupplier clock) {
    this.termNs = termNs;
    this.clock = clock;
    beganNs = clock.getAsLong();
  }

  /**
   * A client uses a file as it was some time ago, or later.
   *
   * @param atNs wall clock now, as the log has it
   */
  void hold(long client, long inode, long agoNs, long atNs) {
    long now = clock.getAsLong();
    if (moments.isEmpty() || now - moments.lastKey() >= TOGETHER_NS) {
      moments.put(now, atNs);
    }
    if (moments.size() > MOMENTS) {
      moments.pollFirstEntry();
    }
    ends.computeIfAbsent(inode, i -> new HashMap<>())
        .put(new Hold(client, from(now, agoNs)), now + termNs);
  }

  private long from(long now, long agoNs) {
    // A new leader does not know what the client looked at before.
    return now - beganNs < termNs || agoNs > now - moments.firstKey()
        ? Long.MIN_VALUE
        : moments.floorEntry(now - agoNs).getValue() - MARGIN_NS;
  }

  /**
   * Whether somebody may need what a file lost at this time of the log.
   *
   * @param lostNs wall clock, as the log has it
   */
  boolean held(long inode, long lostNs) {
    long now = clock.getAsLong();
    return ends.getOrDefault(inode, Map.of()).entrySet().stream()
        .anyMatch(e -> e.getValue() - now > 0 && e.getKey().from <= lostNs);
  }

  /** Forgets what has ended. */
  void expire() {
    long now = clock.getAsLong();
    ends.values().forEach(holds -> holds.values().removeIf(end -> now - end >= 0));
    ends.values().removeIf(Map::isEmpty);
  }

  /**
   * This process stood still for so long: nobody could prolong anything. What was prolonged since
   * lasts no longer for it.
   */
  void stoodStill(long ns) {
    long most = clock.getAsLong() + termNs;
    ends.values().forEach(holds -> holds.replaceAll((hold, end) -> Math.min(end + ns, most)));
  }
}
