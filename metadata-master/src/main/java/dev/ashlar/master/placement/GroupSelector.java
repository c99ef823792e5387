package dev.ashlar.master.placement;

import dev.ashlar.protocol.Policy;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.random.RandomGenerator;

/**
 * Applies a {@link BalanceStrategy}. Outlives each {@link Placement}, so that round-robin keeps its
 * position. Not thread-safe.
 */
public final class GroupSelector {
  private final BalanceStrategy strategy;
  private final Map<Policy, Long> turns = new HashMap<>();

  public GroupSelector(BalanceStrategy strategy) {
    this.strategy = strategy;
  }

  <T> T select(
      Policy policy, List<T> candidates, ToDoubleFunction<T> load, RandomGenerator random) {
    return switch (strategy) {
      case RANDOM -> candidates.get(random.nextInt(candidates.size()));
      case ROUND_ROBIN ->
          candidates.get(Math.floorMod(turns.merge(policy, 1L, Long::sum), candidates.size()));
      case TWO_CHOICES -> {
        T first = candidates.get(random.nextInt(candidates.size()));
        T second = candidates.get(random.nextInt(candidates.size()));
        yield load.applyAsDouble(first) <= load.applyAsDouble(second) ? first : second;
      }
    };
  }
}
