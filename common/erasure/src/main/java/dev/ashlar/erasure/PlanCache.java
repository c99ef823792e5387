package dev.ashlar.erasure;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * An LRU cache of {@link #CAPACITY} plans, because solving a loss pattern costs more than coding a
 * small stripe. Thread-safe.
 */
final class PlanCache {
  /** Fits all 84 three-shard losses of rs-6-3, and the usual losses of wider codes. */
  static final int CAPACITY = 256;

  private final Map<Pattern, Plan> plans =
      new LinkedHashMap<>(16, 0.75f, true) {
        private static final long serialVersionUID = 1;

        @Override
        protected boolean removeEldestEntry(Map.Entry<Pattern, Plan> eldest) {
          return size() > CAPACITY;
        }
      };

  /** The plan for {@code pattern}; two threads that miss at once both solve it. */
  Plan get(Pattern pattern, Function<Pattern, Plan> solve) {
    synchronized (this) {
      Plan plan = plans.get(pattern);
      if (plan != null) {
        return plan;
      }
    }
    Plan solved = solve.apply(pattern);
    synchronized (this) {
      Plan first = plans.putIfAbsent(pattern, solved);
      return first == null ? solved : first;
    }
  }

  synchronized List<Plan> all() {
    return List.copyOf(plans.values());
  }
}
