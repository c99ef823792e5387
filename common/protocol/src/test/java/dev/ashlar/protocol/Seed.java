package dev.ashlar.protocol;

import java.util.Random;

/** Seeds for random tests, which print them on failure. Set one with {@code -Dashlar.seed=N}. */
public final class Seed {
  private Seed() {}

  /** Returns the configured seed, or else a new one. */
  public static long next() {
    Long asked = Long.getLong("ashlar.seed");
    return asked == null ? new Random().nextLong() : asked;
  }
}
