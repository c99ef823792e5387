package dev.ashlar.host.setup.membership;

import dev.ashlar.protocol.Policy;
import java.util.Collection;
import java.util.List;

/** Chooses the default policy for the disks of a cluster. */
public final class PolicyChoice {
  /** The fewest hosts that keep a majority of the masters when one of them fails. */
  public static final int REDUNDANT_HOSTS = 3;

  private static final List<String> BEST_FIRST =
      List.of("rs-4-2", "rs-2-2", "mirror-3", "mirror-2");

  private PolicyChoice() {}

  /** The best policy that fits, and that survives the loss of a host if the masters do. */
  public static String of(Collection<Integer> disksPerHost) {
    for (String name : BEST_FIRST) {
      Policy policy = Policy.parse(name);
      int perHost = disksPerHost.size() >= REDUNDANT_HOSTS ? policy.m() : policy.width();
      if (disksPerHost.stream().mapToInt(disks -> Math.min(disks, perHost)).sum()
          >= policy.width()) {
        return name;
      }
    }
    return "mirror-1";
  }

  /** The policy after disks were added. One that the operator has chosen stays. */
  static String after(String present, Collection<Integer> before, Collection<Integer> now) {
    // The second and the third host may join at the same time.
    boolean chosenHere =
        present.equals(of(before))
            || (before.size() < REDUNDANT_HOSTS
                && before.stream().anyMatch(first -> present.equals(of(List.of(first)))));
    return chosenHere ? of(now) : present;
  }
}
