package dev.ashlar.testing;

import java.util.Random;

/**
 * The seed of all random tests. It is fixed, so that a commit passes or fails every time. {@code
 * -Dashlar.seed=N} chooses another one.
 */
public final class Seed {
  private static final long VALUE = Long.getLong("ashlar.seed", 1);

  static {
    System.out.println("Random tests use -Dashlar.seed=" + VALUE);
  }

  private Seed() {}

  public static long value() {
    return VALUE;
  }

  /**
   * Scales the rounds of a random test by half of {@code -Dashlar.seeds}, which is 2 by default.
   */
  public static int rounds(int usual) {
    return usual * Integer.getInteger("ashlar.seeds", 2) / 2;
  }

  /** Returns a new generator. All of them give the same sequence. */
  public static Random random() {
    return new Random(VALUE);
  }
}
