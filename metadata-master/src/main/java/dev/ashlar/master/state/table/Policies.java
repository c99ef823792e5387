package dev.ashlar.master.state.table;

import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import java.util.concurrent.ConcurrentHashMap;

/** Caches parsed policies. Every chunk access needs one, and a cluster has few. Thread-safe. */
public final class Policies {
  private static final int MAX_KEPT = 1000;
  private static final ConcurrentHashMap<String, Policy> KEPT = new ConcurrentHashMap<>();

  private Policies() {}

  /** The error for a policy on SSDs as the cluster's default, which older clients must parse. */
  public static String noSsdDefault(Policy policy) {
    return "The default policy of a cluster cannot be "
        + policy
        + ": use "
        + policy.withSsd(false)
        + ", and put directories or volumes on SSDs with 'ashlar policy set'";
  }

  /**
   * @throws IllegalArgumentException see {@link Policy#parse}
   */
  public static Policy of(String text) {
    Policy known = KEPT.get(text);
    if (known != null) {
      return known;
    }
    Policy policy = Policy.parse(text);
    if (KEPT.size() < MAX_KEPT) {
      KEPT.put(text, policy);
    }
    return policy;
  }

  /**
   * Whether data of a policy may be stored under a narrow code for a while. The code needs the same
   * parity, or from level 7 on at least one parity block.
   */
  public static boolean standsIn(int level, Policy code, Policy wanted) {
    int parity = level >= OldLevel.CLIENT_SHARE ? Math.min(1, wanted.m()) : wanted.m();
    return level >= OldLevel.NARROW_RELOCATION && NarrowPolicy.isNarrow(code) && code.m() >= parity;
  }
}
