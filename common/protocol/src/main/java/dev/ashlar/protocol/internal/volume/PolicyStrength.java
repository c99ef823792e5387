package dev.ashlar.protocol.internal.volume;

import dev.ashlar.protocol.Policy;
import java.util.Comparator;

/** Decides which of the policies of its volumes a store gets. */
public final class PolicyStrength {
  /**
   * More lost disks count first, then fewer disks that a stripe depends on, and then faster disks.
   */
  public static final Comparator<Policy> ORDER =
      Comparator.comparingInt(Policy::m)
          .thenComparing(Policy::k, Comparator.reverseOrder())
          .thenComparing(Policy::ssd)
          .thenComparing(Policy::toString);

  private PolicyStrength() {}
}
