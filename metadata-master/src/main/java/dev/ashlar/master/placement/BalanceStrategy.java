package dev.ashlar.master.placement;

import java.util.Locale;

/** How a new chunk's placement group is chosen among equally safe ones. */
public enum BalanceStrategy {
  RANDOM,
  ROUND_ROBIN,
  /** The better of two random groups, by free space and recent allocations. */
  TWO_CHOICES;

  /** The spelling on the command line. */
  public String label() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /**
   * @throws IllegalArgumentException if the text names no strategy
   */
  public static BalanceStrategy parse(String text) {
    for (BalanceStrategy strategy : values()) {
      if (strategy.label().equalsIgnoreCase(text)) {
        return strategy;
      }
    }
    throw new IllegalArgumentException(
        "'" + text + "' is not a balance strategy: use random, round-robin or two-choices");
  }
}
