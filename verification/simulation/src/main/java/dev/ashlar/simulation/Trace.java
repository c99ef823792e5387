package dev.ashlar.simulation;

import java.io.PrintStream;
import java.util.EnumMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Hashes all events in order, to check determinism, optionally prints them, and counts the
 * coverage.
 */
final class Trace {
  private static final long PRIME = 0x100000001b3L;

  private final @Nullable PrintStream out;
  private long hash = 0xcbf29ce484222325L;
  private long events;
  private final Map<Coverage, Integer> coverage = new EnumMap<>(Coverage.class);

  /**
   * @param out receives a line for each event; may be null
   */
  Trace(@Nullable PrintStream out) {
    this.out = out;
  }

  void note(long value) {
    long v = value;
    for (int i = 0; i < 2; i++) {
      hash = (hash ^ (v & 0xffffffffL)) * PRIME;
      hash ^= hash >>> 29;
      v >>>= 32;
    }
    events++;
  }

  /** Hashes and prints an event with a description. */
  void note(long nowNs, String message) {
    note(nowNs);
    note(message.hashCode());
    print(nowNs, message);
  }

  /** Prints a message without hashing it. */
  void print(long nowNs, String message) {
    if (out != null) {
      out.printf("%12.6f %s%n", nowNs / 1e9, message);
    }
  }

  void count(Coverage situation) {
    coverage.merge(situation, 1, Integer::sum);
  }

  /** Has no entry for a situation that has not occurred. */
  Map<Coverage, Integer> coverage() {
    return coverage;
  }

  boolean verbose() {
    return out != null;
  }

  long hash() {
    return hash;
  }

  long events() {
    return events;
  }
}
