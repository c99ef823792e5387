package dev.ashlar.master.placement;

/**
 * A master's settings for placing and moving data.
 *
 * @param rebalance whether data moves to even out disk usage; drains and moves that restore the
 *     spread over hosts always run
 * @param rebalanceBytesPerSecond limit for such moves per receiving server, 0 for no limit
 */
public record PlacementSettings(
    BalanceStrategy strategy, boolean rebalance, long rebalanceBytesPerSecond) {
  public static final PlacementSettings DEFAULT =
      new PlacementSettings(BalanceStrategy.TWO_CHOICES, true, 32L << 20);
}
